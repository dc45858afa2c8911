// Builds and updates elements. Strings always become text, never markup: keys, values and names are untrusted.

export const byId = (id) => document.getElementById(id);

/** A new element. Attributes that begin with "--" are CSS variables. */
export function element(tag, attributes, ...children) {
  const result = document.createElement(tag);
  for (const [name, value] of Object.entries(attributes)) {
    if (name.startsWith('--')) result.style.setProperty(name, value);
    else result.setAttribute(name, value);
  }
  result.append(...children);
  return result;
}

/** Sets the children of `parent`. Unchanged nodes stay, so that selected text and tooltips survive an update. */
export function fill(parent, ...children) {
  while (parent.childNodes.length > children.length) parent.lastChild.remove();
  children.forEach((child, index) => {
    const next = child instanceof Node ? child : new Text(child);
    const present = parent.childNodes[index];
    if (!present) parent.append(next);
    else if (present.cloneNode().isEqualNode(next.cloneNode())) fill(present, ...next.childNodes);
    else present.replaceWith(next);
  });
}
