'use strict';
const gone = 'groupctl has stopped. Restart it and this page will reconnect.';
// engine is the page's way to the playground, which runs in groupctl. As WebAssembly it has the same
// two functions: act returns why an action was refused, or ''; updates calls show with each update,
// and fail with a sentence if there are no more.
const engine = {
  act: async action => {
    const answer = await fetch('do', {method: 'POST', body: JSON.stringify(action)}).catch(() => null);
    return !answer ? gone : answer.ok ? '' : answer.text();
  },
  updates: (show, fail) => {
    const source = new EventSource('updates');
    source.onmessage = message => show(JSON.parse(message.data));
    source.onerror = () => fail(gone); // it tries again by itself
  },
};
