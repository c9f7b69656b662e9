'use strict';
importScripts('wasm_exec.js');
// The program is compressed in advance, because not every web server compresses. It is not named .gz, because
// some servers would then set Content-Encoding.
(async () => {
  const file = await fetch('engine.bin');
  if (!file.ok) throw new Error(`engine.bin cannot be loaded (${file.status})`);
  const program = await new Response(file.body.pipeThrough(new DecompressionStream('gzip'))).arrayBuffer();
  const go = new Go(), {instance} = await WebAssembly.instantiate(program, go.importObject);
  await go.run(instance);
  throw new Error('it exited');
})().catch(error => setTimeout(() => { throw error; })); // reaches the page's worker.onerror
