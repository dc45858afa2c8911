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
export const fill = (parent, ...children) => fillFrom(parent, children);

// Takes an array, because a table can have more rows than a call can have arguments.
function fillFrom(parent, children) {
  const old = [...parent.childNodes];
  old.slice(children.length).forEach((node) => node.remove());
  children.forEach((child, index) => {
    const next = child instanceof Node ? child : new Text(child);
    const present = old[index];
    if (!present) parent.append(next);
    else if (present.cloneNode().isEqualNode(next.cloneNode())) fillFrom(present, [...next.childNodes]);
    else present.replaceWith(next);
  });
}
