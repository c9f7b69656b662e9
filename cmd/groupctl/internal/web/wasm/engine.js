'use strict';
// engine connects the page to the playground, which runs as WebAssembly in a worker. The version in groupctl
// has the same two functions.
const worker = new Worker('worker.js');
const engine = {
  act: action => new Promise(done => {
    const answer = new MessageChannel();
    answer.port1.onmessage = message => done(message.data);
    worker.postMessage(JSON.stringify(action), [answer.port2]);
  }),
  updates: (show, fail) => {
    worker.onmessage = message => show(JSON.parse(message.data));
    worker.onerror = error => fail(`The emulator failed: ${error.message}`);
  },
};
