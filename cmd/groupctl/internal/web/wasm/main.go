//go:build js && wasm

// Command wasm is the page's engine compiled to WebAssembly, which runs in a web worker; see
// `make playground`. It exchanges messages with engine.js in this directory.
package main

import (
	"context"
	"encoding/json"
	"syscall/js"
	"time"

	"github.com/groupkit/groupkit/cmd/groupctl/internal/playground"
)

func main() {
	engine, err := playground.Open(context.Background())
	if err != nil {
		panic(err) // the page shows it
	}
	// A message is an action, with a port that receives its error, or "".
	js.Global().Set("onmessage", js.FuncOf(func(_ js.Value, args []js.Value) any {
		text, port := args[0].Get("data").String(), args[0].Get("ports").Index(0)
		go func() {
			var action playground.Action
			err := json.Unmarshal([]byte(text), &action)
			if err == nil {
				err = engine.Do(context.Background(), action)
			}
			problem := ""
			if err != nil {
				problem = err.Error()
			}
			port.Call("postMessage", problem)
		}()
		return nil
	}))
	for version := int64(0); ; time.Sleep(playground.Pace) {
		update, err := engine.Next(context.Background(), version)
		if err != nil {
			panic(err)
		}
		version = update.Version
		data, err := json.Marshal(update)
		if err != nil {
			panic(err)
		}
		js.Global().Call("postMessage", string(data))
	}
}
