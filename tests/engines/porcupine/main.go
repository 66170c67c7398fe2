// Checks the histories on standard input with Porcupine, and fails if a verdict differs from Troupe's.
package main

import (
	"encoding/json"
	"hash/crc32"
	"log"
	"math"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/anishathalye/porcupine"
)

type call struct {
	Operation, Argument, Response string
	Begun, Ended                  int64
}

func number(text string) int {
	value, err := strconv.Atoi(text)
	if err != nil {
		log.Fatal(err)
	}
	return value
}

func hash(state any) uint64 { return uint64(crc32.ChecksumIEEE([]byte(state.(string)))) }

func step(before, input, _ any) (bool, any) {
	state, request, response := before.(string), input.(call), ""
	switch request.Operation {
	case "read":
		response = state
	case "write":
		state = request.Argument
	case "add":
		state = strconv.Itoa(number(state) + number(request.Argument))
		response = state
	case "append":
		state = strings.TrimPrefix(state+","+request.Argument, ",")
	}
	return request.Ended == 0 || response == request.Response, state
}

func main() {
	verdicts := map[porcupine.CheckResult]int{}
	for lines := json.NewDecoder(os.Stdin); lines.More(); {
		var history struct {
			Seed    int
			Initial string
			Verdict porcupine.CheckResult
			Calls   []call
		}
		if err := lines.Decode(&history); err != nil {
			log.Fatal(err)
		}
		var operations []porcupine.Operation
		for _, request := range history.Calls {
			operation := porcupine.Operation{Input: request, Call: request.Begun, Return: request.Ended}
			if request.Ended == 0 {
				operation.Return = math.MaxInt32 // An effect after all other calls is as good as none.
			}
			operations = append(operations, operation)
		}
		model := porcupine.Model{Init: func() any { return history.Initial }, Step: step, Hash: hash}
		verdict := porcupine.CheckOperationsTimeout(model, operations, 2*time.Minute)
		if verdict != history.Verdict {
			log.Fatalf("seed %d: Porcupine says %s, and Troupe %s", history.Seed, verdict, history.Verdict)
		}
		verdicts[verdict]++
	}
	log.Printf("both checkers agree: %v", verdicts)
	if verdicts[porcupine.Ok] < 400 || verdicts[porcupine.Illegal] < 400 {
		log.Fatal("each verdict needs at least 400 histories")
	}
}
