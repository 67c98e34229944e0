// Package web has the files of the page that every node serves.
//
// The page is plain ES modules and CSS, without a build step. It knows only what the HTTP API tells its
// user. It never makes HTML from text, and Policy has the browser enforce that.
//
// Start reading at files/main.js. What to show is in the fragment of the address (address.js). Each view
// reads from the API and returns elements, and dom.js changes the document to match them. live.js says
// when to do that again. The browser loads the files named timeline* only when that view is opened, so no
// other file may import them statically. The tests with a browser are in test/tools/browser.
package web
