// Zooms the time axis of a figure with buttons, and tells its player the time under the pointer. See bars/figure.rs for its structure.
for (const figure of document.querySelectorAll('figure.timeline')) {
  const MAX_ZOOM = 64;
  const svg = figure.querySelector('.scroll svg');
  const [first, last] = figure.dataset.times.split(' ').map(Number);
  const [left, width] = svg.parentElement.dataset.axis.split(' ').map(Number);
  const right = left + width, all = selector => [...svg.querySelectorAll(selector)];
  const number = (element, name) => Number(element.getAttribute(name));
  const set = (element, values) => Object.entries(values).forEach(([name, value]) => element.setAttribute(name, value));
  const show = (element, isShown) => { element.style.display = isShown ? '' : 'none'; };
  const clamp = (value, low, high) => Math.max(low, Math.min(high, value));
  // The visible part of the axis, as fractions of it.
  let from = 0, length = 1, drawn, added = [];
  const place = x => left + (x - left - from * width) / length;
  const inside = x => clamp(place(x), left, right);

  const read = () => ({
    bars: all('rect').map(bar => {
      const label = bar.nextElementSibling?.matches('[text-anchor=start]') ? bar.nextElementSibling : null;
      return { bar, label, x: number(bar, 'x'), end: number(bar, 'x') + number(bar, 'width'), labelX: label && number(label, 'x') };
    }).sort((one, other) => one.x - other.x),
    lines: all('polyline, polygon').map(line => ({ line, points: [...line.points].map(point => [point.x, point.y]) })),
    grid: all('line').filter(line => number(line, 'x1') === number(line, 'x2')),
    times: all('[text-anchor=middle]'),
  });

  const drawBars = () => {
    const taken = new Map();
    for (const { bar, label, x, end, labelX } of drawn.bars) {
      const isShown = place(end) >= left && place(x) <= right;
      show(bar, isShown);
      set(bar, { x: inside(x), width: Math.max(inside(end) - inside(x), 1) });
      if (!label) continue;
      show(label, true);
      const row = number(label, 'y'), room = label.getComputedTextLength() + 40;
      const start = length === 1 ? labelX : Math.min(inside(x) + 20, right - room);
      const fits = length === 1 || (isShown && start >= (taken.get(row) ?? 0));
      show(label, fits);
      set(label, { x: start });
      if (fits) taken.set(row, start + room);
    }
    for (const { line, points } of drawn.lines) {
      show(line, points.some(([x]) => place(x) >= left) && points.some(([x]) => place(x) <= right));
      set(line, { points: points.map(([x, y]) => `${inside(x)},${y}`).join(' ') });
    }
  };

  const format = ns => {
    const part = (value, unit) => `${Number(value.toFixed(6))}${unit}`, seconds = ns / 1e9;
    if (seconds < 600) return seconds < 1 && ns > 0 ? part(ns / 1e6, 'ms') : part(seconds, 's');
    const parts = [[seconds / 86400, 'd'], [seconds / 3600 % 24, 'h'], [seconds / 60 % 60, 'm']];
    return [...parts.map(([value, unit]) => [Math.floor(value), unit]), [seconds % 60, 's']]
      .filter(([value]) => value > 0).map(([value, unit]) => part(value, unit)).join(' ');
  };

  const drawTimes = () => {
    added.splice(0).forEach(element => element.remove());
    [...drawn.grid, ...drawn.times].forEach(element => show(element, length === 1));
    if (length === 1 || !drawn.times.length) return;
    const start = first + from * (last - first), span = length * (last - first);
    const unit = [86400e9, 3600e9, 60e9].find(unit => span >= 3 * unit) ?? 1;
    const power = unit * 10 ** Math.max(0, Math.floor(Math.log10(span / 8 / unit)));
    const step = [1, 2, 5, 10].map(factor => factor * power).find(step => span / step <= 8);
    const models = [...drawn.grid.filter(line => number(line, 'x1') === number(drawn.grid[0], 'x1')), drawn.times[0]];
    for (let nth = 0; nth < 9; nth++) {
      const at = (Math.ceil(start / step) + nth) * step, x = left + (at - start) / span * width;
      if (x > right - 100) break;
      for (const model of models) {
        const copy = model.cloneNode();
        if (copy.matches('text')) copy.textContent = format(at);
        set(copy, copy.matches('text') ? { x } : { x1: x, x2: x });
        show(copy, true);
        model.after(copy);
        added.push(copy);
      }
    }
  };

  // A line marks the moment at which the story stands.
  let momentAt = null;
  const cursors = [...figure.querySelectorAll('.wide, .narrow')].map(frame => {
    const picture = frame.querySelector('svg'), [start, extent] = frame.dataset.axis.split(' ').map(Number);
    const path = picture.appendChild(document.createElementNS(svg.namespaceURI, 'path'));
    return { picture, path, start, extent, height: picture.viewBox.baseVal.height, isZoomed: picture === svg };
  });
  const drawCursors = () => {
    for (const { path, start, extent, height, isZoomed } of cursors) {
      const unzoomed = start + (momentAt - first) / (last - first) * extent, x = isZoomed ? place(unzoomed) : unzoomed;
      const isShown = momentAt !== null && x >= start && x <= start + extent;
      set(path, { class: 'cursor', d: isShown ? `M${x} 0V${height - 200}` : '' });
    }
  };
  figure.addEventListener('moment', event => {
    momentAt = event.detail;
    if (middle() < from || middle() > from + length) zoom(middle(), length);
    drawCursors();
  });
  const middle = () => (momentAt === null ? from + length / 2 : (momentAt - first) / (last - first));

  const actions = [
    ['Zoom in', '+', () => zoom(middle(), length / 2), () => length > 1 / MAX_ZOOM],
    ['Zoom out', '−', () => zoom(middle(), length * 2), () => length < 1],
    ['Earlier', '←', () => zoom(from, length), () => from > 0],
    ['Later', '→', () => zoom(from + length, length), () => from < 1 - length],
    ['Show all', 'all', () => zoom(0, 1), () => length < 1],
  ];
  const controls = Object.assign(document.createElement('span'), { className: 'zoom', textContent: 'Zoom ' });
  const buttons = actions.map(([title, textContent, onclick]) =>
    controls.appendChild(Object.assign(document.createElement('button'), { title, ariaLabel: title, textContent, onclick })));
  const enable = () => buttons.forEach((button, index) => { button.disabled = !actions[index][3](); });
  const zoom = (centre, wanted) => {
    drawn ??= read();
    length = clamp(wanted, 1 / MAX_ZOOM, 1);
    from = clamp(centre - length / 2, 0, 1 - length);
    drawBars();
    drawTimes();
    drawCursors();
    enable();
  };
  enable();
  figure.querySelector('figcaption').append(controls);

  for (const { picture, start, extent, isZoomed } of cursors) {
    const seek = event => {
      const x = new DOMPoint(event.clientX, 0).matrixTransform(picture.getScreenCTM().inverse()).x;
      const share = clamp((x - start) / extent, 0, 1);
      const detail = first + (isZoomed ? from + share * length : share) * (last - first);
      figure.dispatchEvent(new CustomEvent('seek', { detail }));
    };
    picture.onpointerdown = seek;
    picture.onpointermove = event => event.buttons === 1 && seek(event);
  }
}
