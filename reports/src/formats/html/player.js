// Plays a story with its time line, a button and the arrow keys. See player.rs for its structure.
const players = [];
for (const player of document.querySelectorAll('.player:has(.stage)')) {
  const MILLISECONDS_PER_MOMENT = 1200;
  const list = player.querySelector('.story'), moments = [...list.children], last = moments.length - 1;
  const now = player.querySelector('.now');
  const timeLine = player.querySelector('figure.timeline');
  const play = make('button', { type: 'button', textContent: 'Play' });
  const slider = make('input', { type: 'range', min: 0, max: last });
  // The time line is the visible slider. This one serves the keyboard and screen readers.
  const label = make('label', { className: 'unseen', textContent: 'Moment of the story' });
  label.append(slider);
  const controls = make('div', { className: 'controls' });
  controls.append(play, label, make('span', { className: 'soft', textContent: 'Drag over the time line, or click on a node.' }));
  now.before(controls);
  const nodes = [...player.querySelectorAll('.node')], states = make('pre', { className: 'states', hidden: true, ariaLive: 'polite' });
  now.after(states);
  const timeOf = moment => Number(moment.dataset.at);
  const scenes = [...JSON.parse(player.querySelector('.stage').dataset.scenes), ...moments.map(it => [timeOf(it), JSON.parse(it.dataset.scene)])]
    .sort(([one], [other]) => one - other);
  const latest = (changes, at) => changes.findLast(([from]) => from <= at)?.[1];
  let current = moments.findIndex(moment => moment.ariaCurrent), timer = null, hasMoved = false, chosenNode = null;

  const showStates = () => {
    nodes.forEach(node => { node.ariaPressed = node === chosenNode; });
    states.hidden = !chosenNode;
    if (!chosenNode) return;
    const name = chosenNode.querySelector('b').textContent, time = moments[current].firstChild.textContent;
    const lines = latest(JSON.parse(chosenNode.dataset.states), timeOf(moments[current]));
    states.textContent = lines ? `At ${time}:\n${lines}` : `This page has no state of ${name} at ${time}. The option --at of "replay" prints all states.`;
  };
  for (const node of nodes) {
    Object.assign(node, { role: 'button', tabIndex: 0, title: 'Show its state' });
    node.addEventListener('click', () => {
      chosenNode = chosenNode === node ? null : node;
      showStates();
    });
    node.addEventListener('keydown', event => event.key === 'Enter' && node.click());
  }
  // The time may lie between two moments.
  const show = (index, at) => {
    moments[current].ariaCurrent = null;
    current = Math.max(0, Math.min(last, index));
    const moment = moments[current];
    at ??= timeOf(moment);
    const scene = latest(scenes, at);
    moment.ariaCurrent = 'step';
    nodes.forEach((node, nth) => {
      node.dataset.condition = scene.nodes[nth].condition;
      node.classList.toggle('blamed', scene.nodes[nth].mark !== '');
      for (const [name, text] of Object.entries(scene.nodes[nth])) node.querySelector(`.${name}`).textContent = text;
    });
    player.querySelectorAll('.link').forEach((link, nth) => link.setAttribute('class', scene.links[nth]));
    player.querySelector('p.cut').textContent = scene.cut;
    [...now.children].forEach((part, nth) => { part.textContent = moment.children[nth].textContent; });
    showStates();
    slider.value = current;
    slider.ariaValueText = moment.textContent;
    // Only the list scrolls, and not the page.
    list.scrollTop = moment.offsetTop - (list.clientHeight - moment.offsetHeight) / 2;
    timeLine.dispatchEvent(new CustomEvent('moment', { detail: at }));
  };
  const pause = () => {
    clearInterval(timer);
    timer = null;
    play.textContent = 'Play';
  };
  const goTo = (index, at) => {
    pause();
    hasMoved = true;
    show(index, at);
  };
  play.addEventListener('click', () => {
    if (timer !== null) return pause();
    goTo(hasMoved && current < last ? current + 1 : 0);
    play.textContent = 'Pause';
    timer = setInterval(() => (current + 1 >= last ? goTo(last) : show(current + 1)), MILLISECONDS_PER_MOMENT);
  });
  slider.addEventListener('input', () => goTo(Number(slider.value)));
  timeLine.addEventListener('seek', ({ detail }) => goTo(moments.findLastIndex(moment => timeOf(moment) <= detail), detail));
  moments.forEach((moment, index) => moment.addEventListener('click', () => goTo(index)));
  players.push({ player, move: steps => goTo(current + steps) });
  show(current);
}
// The keys move the story that has the focus. If nothing has it, they move the first story on the screen.
document.addEventListener('keydown', event => {
  const steps = { ArrowLeft: -1, ArrowRight: 1 }[event.key];
  if (!steps || event.altKey || event.ctrlKey || event.metaKey) return;
  const isOnScreen = ({ top, bottom }) => bottom > 0 && top < innerHeight;
  const isMeant = ({ player }) => (event.target === document.body ? isOnScreen(player.getBoundingClientRect()) : player.contains(event.target));
  const meant = players.find(isMeant);
  if (!meant) return;
  event.preventDefault();
  meant.move(steps);
});
