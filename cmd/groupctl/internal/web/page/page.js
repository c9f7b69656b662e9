'use strict';
const $ = selector => document.querySelector(selector);
const still = matchMedia('(prefers-reduced-motion: reduce)');
let state, steps, assignors; // as last received from the engine

// make returns an element. Text is never parsed as HTML, because users choose names.
function make(tag, {data, ...properties} = {}, ...children) {
  const element = Object.assign(document.createElement(tag), properties);
  Object.assign(element.dataset, data);
  element.append(...children.flat().filter(child => child != null));
  return element;
}

// On a narrow screen the list of events is out of view, so the effects of an action also appear below its control.
const effects = $('#effects');
let acted = {}; // this page's last action
function placeEffects() {
  const member = $(`[data-member="${acted.member}"]`);
  const group = sections.get(acted.group) ?? sections.get(acted.to); // the latter after a rename
  const home = member ?? group ?? $('#brokers-effects');
  if (effects.parentElement != home) home.append(effects);
}

// isEffect reports whether an event belongs below the control of the last action. The tour's card describes its own.
function isEffect(event) {
  if (!acted.do || ['go', 'visit', 'show'].includes(acted.do)) return false;
  const subjects = acted.member || acted.group ? ['coordinator', 'group', 'lead'] : ['controller', 'partition', 'coordinator'];
  return event.about == 'action' || subjects.includes(event.about);
}

function dismiss() { $('#trouble').textContent = ''; }

// act sends an action to the engine, and shows the error if it is rejected.
async function act(action) {
  acted = action;
  effects.replaceChildren();
  placeEffects();
  dismiss();
  $('#trouble').textContent = await engine.act(action);
  if ($('#trouble').textContent) $('#unclean').checked = state?.unclean;
}

// once returns a click handler for a button whose action changes. A double click counts once.
const once = action => event => event.detail < 2 && act(action);

// On a phone, a broker's column is too narrow for "Disconnect".
const shortened = (long, short) => short ? [make('span', {className: 'long'}, long), make('span', {className: 'short'}, short)] : [long];

// switches returns the buttons of a broker or member. They share a key, so the first inherits the focus.
function switches(condition, who) {
  const name = Object.values(who);
  const button = ([verb, label, short]) => make('button',
    {ariaLabel: `${label} ${who.broker ? 'broker ' : ''}${name}`, data: {key: name, verb}, onclick: once({do: verb, ...who})},
    who.broker ? shortened(`${label} ${name}`, short && `${short} ${name}`) : label);
  const actions = ['up', 'starting'].includes(condition) ? [['kill', 'Kill'], ['cut', 'Disconnect', 'Cut off']] : [['start', 'Start']];
  return actions.map(button);
}

// redraw replaces the children of an element. It keeps the focus, and animates each leader marker from its
// previous position.
const places = new Map();
addEventListener('resize', () => places.clear());
function redraw(place, ...children) {
  const focused = place.contains(document.activeElement) && document.activeElement.dataset;
  place.replaceChildren(...children);
  if (focused) {
    const buttons = [...place.querySelectorAll('button')].filter(button => button.dataset.key == focused.key);
    (buttons.find(button => button.dataset.verb == focused.verb) ?? buttons[0])?.focus({preventScroll: true});
  }
  for (const element of place.querySelectorAll('[data-glide]')) {
    const home = (element.closest('tr') ?? place).getBoundingClientRect(), now = element.getBoundingClientRect();
    const [x, y] = [now.x - home.x, now.y - home.y], [fromX, fromY] = places.get(element.dataset.glide) ?? [x, y];
    places.set(element.dataset.glide, [x, y]);
    if (!still.matches && Math.hypot(fromX - x, fromY - y) > 2) {
      element.animate([{transform: `translate(${fromX - x}px, ${fromY - y}px)`}, {transform: 'none'}], {duration: 900, easing: 'cubic-bezier(.3, 0, .1, 1)'});
    }
  }
}

// row returns a table row that shows a leader and the brokers that can take over.
function row({key, name, leader, replicas, inSync, eligible = ['up'], role = 'leader'}) {
  return make('tr', {data: {row: key}}, make('th', {scope: 'row', title: name}, make('span', {className: 'name', textContent: name}), leader == null ? make('small', {className: 'bad', textContent: `no ${role}`}) : null),
    state.brokers.map(b => {
      const [className, text] = b.id == leader ? ['mark leads', 'leader'] : !replicas.includes(b.id) ? []
        : eligible.includes(b.condition) && inSync.includes(b.id) ? ['mark', 'eligible'] : ['mark barred', 'not eligible'];
      return make('td', {className: b.condition == 'up' ? '' : 'down'},
        text ? make('span', {className, role: 'img', ariaLabel: text, title: text, data: b.id == leader ? {glide: key} : {}}) : null);
    }));
}

function drawBrokers() {
  const all = state.brokers.map(b => b.id), part = (title, rows) => make('tbody', {},
    make('tr', {}, make('th', {colSpan: all.length + 1, scope: 'rowgroup', textContent: title})), rows.map(row));
  redraw($('#brokers'),
    make('thead', {}, make('tr', {}, make('th', {textContent: 'Broker'}), state.brokers.map(b => make('th', {scope: 'col', className: b.condition == 'up' ? '' : 'down'},
      make('b', {textContent: b.id}), make('small', {className: 'bad'}, b.condition == 'up' ? [] : shortened(b.condition, b.condition == 'disconnected' && 'cut off')))))),
    part('KRaft quorum', [{key: 'controller', name: 'Controller', leader: state.brokers.find(b => b.controller)?.id, replicas: all, inSync: all, eligible: ['up', 'starting']}]),
    part('Partition leaders', state.partitions.map(p => ({...p, key: `${p.topic}-${p.number}`, name: `${p.topic}-${p.number}`}))),
    part('Group coordinators', state.groups.map(g => ({...g, key: `group ${g.name}`, leader: g.coordinator, role: 'coordinator'}))),
    make('tfoot', {}, make('tr', {}, make('td'), state.brokers.map(b => make('td', {}, switches(b.condition, {broker: b.id}))))));
}

// A lane shows a partition that a member consumes: a dot for each record, and the offset or lag.
const lane = (group, number) => make('span', {className: 'lane', data: {glide: `${group.name} ${number}`, lane: `${group.name} ${number}`}},
  `${state.partitions[number].topic}-${number}`, make('span', {className: 'track'}), make('span', {className: 'count'}));

const memberOf = group => m => make('li', {className: m.condition == 'up' ? '' : 'down', data: {member: m.name}},
  make('strong', {textContent: m.name}),
  make('span', {className: 'what'}, m.leader ? make('span', {className: 'badge', textContent: m.leading ? 'leader, runs Lead' : 'leader'}) : null,
    m.condition == 'up' ? null : make('span', {className: 'bad', textContent: m.condition}),
    m.condition == 'up' && !m.partitions.length ? make('span', {className: 'quiet', textContent: m.idle ? 'idle' : 'joining'}) : null),
  make('span', {className: 'lanes'}, m.partitions.map(number => lane(group, number))),
  make('span', {className: 'switches'}, switches(m.condition, {member: m.name})));

// choose changes a group's assignor. Until the engine has responded, its updates must not reset the list.
async function choose(group, list) {
  list.pending = (list.pending ?? 0) + 1;
  await act({do: 'assignor', group, to: list.value});
  list.pending--;
}

// A group's form is reused while its members change, so that typing is not interrupted.
const sections = new Map();
function sectionOf(group) {
  const name = group.name, input = make('input', {value: name, maxLength: 100, required: true, ariaLabel: `New name of ${name}`});
  const section = make('section', {className: 'group', ariaLabel: `Group ${name}`}, make('h2', {textContent: `Group ${name}`}),
    make('ol', {className: 'path', ariaLabel: 'How its coordinator is found'}), make('ul', {className: 'members'}),
    make('div', {className: 'row'}, make('button', {textContent: 'Add a member', onclick: () => act({do: 'add', group: name})}),
      make('form', {className: 'row', onsubmit: event => { event.preventDefault(); act({do: 'rename', group: name, to: input.value.trim()}); }}, input, make('button', {textContent: 'Rename'})),
      make('label', {}, 'Assignor ', make('select', {onchange: event => choose(name, event.target)},
        assignors.map(a => make('option', {textContent: a}))))));
  sections.set(name, section);
  return section;
}

function drawGroups() {
  const place = $('#groups'), focused = [...place.children].findIndex(section => section.contains(document.activeElement));
  for (const [name, section] of sections) if (!state.groups.some(g => g.name == name)) { section.remove(); sections.delete(name); }
  const all = state.groups.map(g => sections.get(g.name) ?? sectionOf(g));
  all.forEach((section, i) => { if (place.children[i] != section) place.insertBefore(section, place.children[i] ?? null); });
  if (focused >= 0 && !place.contains(document.activeElement)) all[focused]?.querySelector('input').focus(); // it was renamed
  state.groups.forEach((g, i) => {
    const list = all[i].querySelector('select');
    if (!list.pending) list.value = g.assignor;
    const coordinator = state.brokers.find(b => b.id == g.coordinator);
    all[i].querySelector('.path').replaceChildren(...[g.name, `hash ${g.hash}`, `partition ${g.partition} of ${g.of} of __consumer_offsets`,
      !coordinator ? 'no leader, so no coordinator' : `led by broker ${coordinator.id}, ${coordinator.condition == 'up' ? 'the coordinator' : `which is ${coordinator.condition}`}`].map(textContent => make('li', {textContent})));
    redraw(all[i].querySelector('.members'), ...g.members.map(memberOf(g)));
  });
}

// flow animates the records that were consumed since the last update.
const seen = new Map();
function flow() {
  for (const group of state.groups) {
    group.read.forEach((read, number) => {
      const key = `${group.name} ${number}`, new_ = Math.min(read - (seen.get(key) ?? read), 5), waiting = state.partitions[number].written - read;
      seen.set(key, read);
      const element = document.querySelector(`[data-lane="${CSS.escape(key)}"]`);
      if (!element) return;
      const count = element.querySelector('.count');
      count.textContent = waiting > 9 ? `lag ${waiting}` : `offset ${read}`;
      count.classList.toggle('waiting', waiting > 9);
      for (let i = 0; i < new_ && !still.matches && !document.hidden; i++) {
        const dot = make('i');
        element.querySelector('.track').append(dot);
        dot.animate([{transform: 'none', opacity: 0}, {opacity: 1, offset: .2}, {opacity: 1, offset: .8}, {transform: 'translateX(100%)', opacity: 0}], {duration: 1500, delay: i * 150, fill: 'backwards'}).onfinish = () => dot.remove();
      }
    });
  }
}

const sentence = event => make('li', {data: {about: event.about}}, make('time', {textContent: `${(event.after / 1e9).toFixed(1)} s`}), make('span', {textContent: event.text}));

$('#unclean').onchange = event => act({do: 'unclean', on: event.target.checked});
$('#prefer').onclick = () => act({do: 'prefer'});
const unusedName = () => ['audit', 'search', 'billing'].find(name => !state.groups.some(g => g.name == name)) ?? 'another';
$('#second').onclick = event => once({do: 'group', group: unusedName()})(event);
$('#go').onclick = once({do: 'go'});
$('#dismiss').onclick = dismiss;
addEventListener('keydown', event => { if (event.key == 'Escape') dismiss(); });
const wanted = () => location.hash.slice(1);

// The URL only selects a step. Back, a reload or a second tab must not change the cluster.
function follow() {
  if (steps?.some(s => s.id == wanted()) && state.tour.step != wanted()) act({do: 'show', to: wanted()});
}
addEventListener('hashchange', follow);

// link returns a step's link. A plain click also restarts the stopped brokers and members.
function link({id, name}, i) {
  const onclick = event => {
    if (event.ctrlKey || event.metaKey || event.shiftKey) return; // it opens another tab
    event.preventDefault();
    if (wanted() != id) history.pushState(null, '', `#${id}`);
    act({do: 'visit', to: id});
  };
  return make('li', {}, make('a', {href: `#${id}`, ariaLabel: name, onclick}, make('span', {textContent: i + 1}), make('span', {className: 'name', textContent: name})));
}

// guide shows the current step of the tour, and puts it in the page's URL.
let step;
function guide(tour) {
  const {id, question, shows} = steps.find(s => s.id == tour.step);
  if (id != step) {
    step = id;
    history.replaceState(null, '', `#${id}`);
    for (const a of $('#steps').querySelectorAll('a')) a.ariaCurrent = a.hash == `#${id}` ? 'step' : null;
    $('#question').textContent = question;
    $('#cluster').prepend(shows == 'members' ? $('#groups') : $('#brokers').parentElement); // the step's subject comes first
  }
  // A screen reader announces every change of the lesson and the facts.
  if ($('#lesson').textContent != tour.say) $('#lesson').textContent = tour.say;
  $('#go').textContent = tour.next;
  $('#go').ariaDisabled = tour.waits;
  if ($('#facts').textContent != tour.facts.join('')) $('#facts').replaceChildren(...tour.facts.map(textContent => make('li', {textContent})));
  const row = shows == 'coordinator' ? `group ${state.groups[0].name}` : shows;
  for (const e of document.querySelectorAll('.group, [data-row]')) e.classList.toggle('now', e.dataset.row ? e.dataset.row == row : shows == 'members');
}

let drawn;
engine.updates(update => {
  state = update.state;
  if (!update.since) { // a full snapshot
    $('#events').replaceChildren();
    dismiss();
    $('#cluster').hidden = false;
    ({steps, assignors} = update);
    if (!$('#steps').children.length) $('#steps').append(...steps.map(link));
    follow();
  }
  const steady = JSON.stringify(state, (key, value) => ['written', 'handled', 'read', 'tour'].includes(key) ? undefined : value);
  if (steady != drawn) {
    drawn = steady;
    drawBrokers();
    drawGroups();
    placeEffects();
    $('#unclean').checked = state.unclean;
  }
  flow();
  $('#events').prepend(...update.events.map(sentence).reverse());
  while ($('#events').children.length > 50) $('#events').lastChild.remove();
  if (update.since) effects.append(...update.events.filter(isEffect).map(e => make('li', {textContent: e.text})));
  guide(state.tour);
}, text => { $('#trouble').textContent = text; });
