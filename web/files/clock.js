// The cluster's clock, by which all times are dated. The browser's may be wrong.

let offsetMS = 0;

/** @returns {number} */
export const now = () => Date.now() + offsetMS;

/** @param {string} clusterTime */
export function setClock(clusterTime) {
  offsetMS = Date.parse(clusterTime) - Date.now();
}
