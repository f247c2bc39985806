'use strict';
// The page works without this: it adds a button that copies, and lets readers filter and sort tables.
for (const button of document.querySelectorAll('button.copy')) {
  const label = button.textContent;
  const line = button.parentElement.querySelector('code');
  button.hidden = false;
  button.addEventListener('click', async () => {
    try {
      await navigator.clipboard.writeText(line.textContent);
      button.textContent = 'Copied';
    } catch {
      getSelection().selectAllChildren(line);
      button.textContent = 'Selected';
    }
    setTimeout(() => { button.textContent = label; }, 2000);
  });
}
const make = (tag, properties) => Object.assign(document.createElement(tag), properties);
for (const table of document.querySelectorAll('table.data')) {
  const body = table.tBodies[0];
  const rows = [...body.rows];
  const heads = [...table.tHead.rows[0].cells];
  heads.forEach((head, column) => {
    head.replaceChildren(make('button', { type: 'button', textContent: head.textContent, title: 'Sort' }));
    const key = (row) => row.cells[column].dataset.value ?? row.cells[column].textContent;
    head.addEventListener('click', () => {
      const sign = head.ariaSort === 'ascending' ? -1 : 1;
      heads.forEach((other) => { other.ariaSort = null; });
      head.ariaSort = sign > 0 ? 'ascending' : 'descending';
      const order = new Intl.Collator('en', { numeric: true });
      body.append(...rows.toSorted((one, other) => sign * order.compare(key(one), key(other))));
    });
  });
  if (rows.length < 10) continue;
  const input = make('input', { type: 'search' });
  const count = make('output');
  const label = make('label', { className: 'filter', textContent: 'Filter' });
  label.append(input, ' ', count);
  table.parentElement.before(label);
  input.addEventListener('input', () => {
    const words = input.value.toLowerCase().split(' ');
    for (const row of rows) {
      const text = [...row.cells].map((cell) => cell.textContent).join(' ').toLowerCase();
      row.hidden = !words.every((word) => text.includes(word));
    }
    count.textContent = `${rows.filter((row) => !row.hidden).length} of ${rows.length} rows`;
  });
}
