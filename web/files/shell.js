// The command lines that the page suggests. It needs no DOM, so that a test can paste them into real shells.

/**
 * Returns a word for a POSIX shell, zsh and fish, in which a backslash is an escape even inside quotes.
 * @param {string} word
 * @returns {string}
 */
const quoted = (word) => (/^[\w/.:@-]+$/.test(word) ? word : `'${word.replace(/['\\]/g, "'\\$&'")}'`);

/**
 * Returns the lines that explain a name, show its history, and run a job under it.
 * @param {string} text
 * @param {boolean} isKey
 * @returns {string[]}
 */
export function commandsFor(text, isKey) {
  const isLikeFlag = text.startsWith("-");
  const isLikeMistake = /[*${}]|\/\.\.\.|\/.*[\s,].*\//.test(text); // a pattern, a variable or a list
  const words = [isKey && "--key", isLikeMistake && "--literal", isLikeFlag && "--", quoted(text)];
  const name = words.filter(Boolean).join(" ");
  const lines = [`lockctl why ${name}`, `lockctl history ${name}`];
  return isLikeFlag ? lines : [...lines, `lockctl run ${name} -- COMMAND`];
}
