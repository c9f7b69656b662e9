'use strict';
const gone = 'groupctl has stopped. Restart it and this page will reconnect.';
// engine connects the page to the playground in groupctl. The WebAssembly version has the same two functions.
// act returns why an action was rejected, or ''. updates calls show with each update, and fail with a message
// when the updates stop.
const engine = {
  act: async action => {
    const response = await fetch('do', {method: 'POST', body: JSON.stringify(action)}).catch(() => null);
    return !response ? gone : response.ok ? '' : response.text();
  },
  updates: (show, fail) => {
    const source = new EventSource('updates');
    source.onmessage = message => show(JSON.parse(message.data));
    source.onerror = () => fail(gone); // EventSource reconnects automatically
  },
};
