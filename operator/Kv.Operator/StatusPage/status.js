'use strict';
// If scripts are enabled, parts of the page are refreshed as the operator reports changes, and times are shown as
// relative ages. Otherwise the page reloads itself.
(() => {
  const parts = document.getElementById('parts');
  const live = document.getElementById('live');
  const notice = document.getElementById('notice');
  const news = document.getElementById('news');
  const silenceMs = Number(live.dataset.silenceMs);
  const retryMs = 2000;
  const agesMs = 10000;
  const units = [['day', 86400], ['hour', 3600], ['minute', 60], ['second', 1]];
  const relative = new Intl.RelativeTimeFormat('en', { numeric: 'always', style: 'long' });

  function showAges(root) {
    for (const time of root.querySelectorAll('time')) {
      time.title ||= time.textContent;
      const seconds = Math.round((Date.parse(time.dateTime) - Date.now()) / 1000);
      const [unit, size] = units.find(each => Math.abs(seconds) >= each[1]) ?? units[3];
      setText(time.firstChild, relative.format(Math.trunc(seconds / size), unit));
    }
  }

  // Writing a text clears a selection in it, even if the text is the same.
  function setText(node, text) {
    if (node.data !== text) node.data = text;
  }

  // Makes an element equal to a fresh one, and keeps every node that both have. A replaced node would lose the focus,
  // the selection and its scroll position.
  function patch(old, fresh) {
    if (old.nodeType === Node.TEXT_NODE) return setText(old, fresh.data);
    for (const name of new Set([...old.getAttributeNames(), ...fresh.getAttributeNames()])) {
      if (name === 'open') continue; // Only the reader opens and closes a section.
      if (!fresh.hasAttribute(name)) old.removeAttribute(name);
      else if (old.getAttribute(name) !== fresh.getAttribute(name)) old.setAttribute(name, fresh.getAttribute(name));
    }
    const unused = [...old.childNodes];
    for (const child of [...fresh.childNodes]) {
      const index = unused.findIndex(each => kindOf(each) === kindOf(child));

      // Whitespace is everywhere, so a text that is further down is no reason to drop the nodes before it.
      if (index < 0 || (index > 0 && child.nodeType === Node.TEXT_NODE)) {
        old.insertBefore(child, unused[0] ?? null);
        continue;
      }
      unused.splice(0, index).forEach(each => each.remove());
      patch(unused.shift(), child);
    }
    unused.forEach(each => each.remove());
  }

  // An element's first class says what it is, and the other classes say how it looks at present.
  function kindOf(node) {
    return `${node.nodeName} ${node.id} ${node.classList?.[0]}`;
  }

  // Returns the part in which the reader has selected text, or else the part that has the focus.
  function partInUse() {
    const selection = getSelection();
    const node = selection.isCollapsed ? document.activeElement : selection.anchorNode;
    return [...parts.children].find(part => part.contains(node));
  }

  // Sorts the parts. A moved part loses its selection, so the others move around the part that is in use.
  function arrange(wanted) {
    [...parts.children].filter(part => !wanted.includes(part)).forEach(part => part.remove());
    const fixed = partInUse();
    let next = parts.firstElementChild;
    for (const part of wanted) {
      if (part === next || part === fixed) next = part.nextElementSibling;
      else parts.insertBefore(part, next);
    }
  }

  // A part also loses the focus and the scroll positions of its tables when it moves.
  function rememberFocusAndTables() {
    const focused = document.activeElement;
    const scrolled = [...parts.querySelectorAll('[open] .scroll')].map(table => [table, table.scrollLeft]);
    return () => {
      for (const [table, left] of scrolled) {
        if (table.scrollLeft !== left) table.scrollLeft = left;
      }
      if (focused !== document.activeElement) focused.focus({ preventScroll: true });
    };
  }

  function isInView(element) {
    const { top, bottom } = element.getBoundingClientRect();
    return bottom > 0 && top < innerHeight;
  }

  // Keeps the lines that the reader sees at their height in the window. The browser's own scroll anchoring is off,
  // because it cannot tell which part the reader cares about when the parts are sorted again.
  function rememberPlace(changing) {
    const visible = [...parts.children].filter(isInView);
    const inUse = partInUse();
    const read = visible.find(part => part === inUse) ??
      visible.find(part => part.querySelector('article > [open]')) ??
      visible.find(part => !changing.has(part.dataset.part));

    // At the top of the page, the reader watches the summary and the most urgent clusters.
    if (!read || scrollY === 0) return () => {};
    const lines = read.querySelectorAll('summary, [open] > * :is(p, figure, dd, tr)');
    const marks = [...lines, read].filter(isInView).map(line => [line, line.getBoundingClientRect().top]);
    return () => {
      const [line, top] = marks.find(([each]) => each.isConnected) ?? [];
      if (line) scrollBy(0, line.getBoundingClientRect().top - top);
    };
  }

  function parse(html) {
    const template = document.createElement('template');
    template.innerHTML = html;
    showAges(template.content);
    return template.content.firstElementChild;
  }

  function byId(list) {
    return new Map(list.map(part => [part.dataset.part, part]));
  }

  function update({ order, changed }) {
    const known = byId([...parts.children]);
    const changing = byId(changed.map(parse).filter(
      fresh => known.get(fresh.dataset.part)?.dataset.mark !== fresh.dataset.mark));
    const restorers = [rememberFocusAndTables(), rememberPlace(changing)];
    const said = [];
    for (const [id, fresh] of changing) {
      const old = known.get(id);
      if (old?.dataset.news !== fresh.dataset.news) said.push(`${id}: ${fresh.dataset.news}`);
      if (old) patch(old, fresh);
      else known.set(id, fresh);
    }
    arrange(order.map(id => known.get(id)));
    restorers.forEach(restore => restore());
    if (said.length > 0) news.textContent = said.join('. ');
  }

  let source;
  let timer; // Runs out when the stream has been silent for too long, or when it is time to connect again.
  let heardAt = new Date();

  function schedule(action, delayMs) {
    clearTimeout(timer);
    timer = setTimeout(action, delayMs);
  }

  function connect() {
    source = new EventSource('events');
    source.addEventListener('parts', event => {
      update(JSON.parse(event.data));
      onHeard();
    });
    source.addEventListener('alive', onHeard);
    source.onerror = onLost;
    schedule(onLost, silenceMs);
  }

  function disconnect() {
    source?.close();
    clearTimeout(timer);
    live.textContent = 'Not live';
    document.body.classList.add('stale');
  }

  function onHeard() {
    heardAt = new Date();
    live.textContent = 'Live';
    notice.textContent = '';
    document.body.classList.remove('stale');
    schedule(onLost, silenceMs);
  }

  function onLost() {
    disconnect();
    notice.textContent ||= 'The operator does not answer, so this page may be out of date. ' +
      `Its last update was at ${heardAt.toLocaleString()}. Reconnecting.`;
    schedule(connect, retryMs);
  }

  // A browser opens at most six connections to a server, so a hidden tab must not hold one.
  function followVisibility() {
    if (document.hidden) disconnect();
    else connect();
  }

  showAges(document);
  setInterval(() => showAges(document), agesMs);
  document.addEventListener('visibilitychange', followVisibility);
  followVisibility();
})();
