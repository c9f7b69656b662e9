'use strict';
importScripts('wasm_exec.js');
// The program is compressed here, because not every web server does it, and is not called .gz, because
// some would then say that the browser has to unpack it.
(async () => {
  const file = await fetch('engine.bin');
  if (!file.ok) throw new Error(`engine.bin cannot be loaded (${file.status})`);
  const program = await new Response(file.body.pipeThrough(new DecompressionStream('gzip'))).arrayBuffer();
  const go = new Go(), {instance} = await WebAssembly.instantiate(program, go.importObject);
  await go.run(instance);
  throw new Error('it exited');
})().catch(error => setTimeout(() => { throw error; })); // so that the page hears of it
