// Turns the gates of a real node, and reads them with OpenFeature's provider for Go.
// Its argument is the path of the program troupe.
package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/open-feature/go-sdk-contrib/providers/ofrep"
	"github.com/open-feature/go-sdk/openfeature"
)

type trial struct {
	ctx                  context.Context
	program, home, url   string
	evaluations, defects int
}

func (t *trial) command(arguments ...string) *exec.Cmd {
	command := exec.CommandContext(t.ctx, t.program, arguments...)
	command.Dir, command.Env = t.home, []string{"HOME=" + t.home}
	return command
}

func (t *trial) fail(format string, arguments ...any) {
	t.defects++
	fmt.Printf("FAILED: "+format+"\n", arguments...)
}

func (t *trial) order(words string) {
	if output, err := t.command(strings.Fields("gate " + words + " --node " + t.url)...).CombinedOutput(); err != nil {
		t.fail("gate %s: %v: %s", words, err, output)
	}
}

// ask returns the value and the reason. The value is "default" if it follows the default of the caller.
func (t *trial) ask(key string, tenant any) string {
	attributes := map[string]any{}
	if tenant != nil {
		attributes["tenant"] = tenant
	}
	user, client := openfeature.NewEvaluationContext(key, attributes), openfeature.NewDefaultClient()
	// The details have the code of an error.
	closed, _ := client.BooleanValueDetails(t.ctx, "checkout", false, user)
	open, _ := client.BooleanValueDetails(t.ctx, "checkout", true, user)
	t.evaluations += 2
	if closed.Value != open.Value {
		return fmt.Sprint("default ", open.Reason, " ", open.ErrorCode)
	}
	return fmt.Sprint(open.Value, " ", open.Reason)
}

func (t *trial) expect(key string, tenant any, expected string) {
	if actual := t.ask(key, tenant); actual != expected {
		t.fail("key %q, tenant %.40s: %s instead of %s", key, fmt.Sprint(tenant), actual, expected)
	}
}

func (t *trial) checkSwitch(order, expected string) {
	t.order(order)
	for _, tenant := range []any{nil, "acme", 42, 4.5, true, make([]int, 1001)} {
		t.expect("", tenant, expected)
		t.expect("ann", tenant, expected)
	}
}

func (t *trial) checkShares() {
	wasOpen := map[int]bool{}
	for _, percent := range []int{25, 50} {
		t.order(fmt.Sprint("share checkout ", percent))
		for user := range 400 {
			answer := t.ask(strconv.Itoa(user), nil)
			t.expect("", user, answer)
			if answer == "true SPLIT" {
				wasOpen[user] = true
			} else if answer != "false SPLIT" || wasOpen[user] {
				t.fail("user %d at %d %%: %s", user, percent, answer)
			}
		}
		if len(wasOpen) < 4*percent-35 || len(wasOpen) > 4*percent+35 {
			t.fail("%d of 400 users at %d %%", len(wasOpen), percent)
		}
	}
	t.expect("", nil, "default ERROR TARGETING_KEY_MISSING")
}

func (t *trial) checkTenants() {
	t.order("on checkout --tenant acme --tenant 42 --tenant 9007199254740993")
	t.order("off checkout --tenant evil --tenant 7")
	for _, tenant := range []any{"acme", "42", 42, 42.0, int64(9007199254740993)} {
		t.expect("ann", tenant, "true TARGETING_MATCH")
	}
	t.expect("acme", nil, "true TARGETING_MATCH")
	t.expect("acme", "evil", "false TARGETING_MATCH")
	t.expect("acme", 7, "false TARGETING_MATCH")
	for _, tenant := range []any{4.5, 1e30, true} {
		t.expect("ann", tenant, "default ERROR INVALID_CONTEXT")
	}
}

func (t *trial) awaitAddress(log string) error {
	pattern := regexp.MustCompile(`listens on (http://127\.0\.0\.1:\d+)\s`)
	for {
		text, err := os.ReadFile(log)
		if found := pattern.FindSubmatch(text); found != nil {
			t.url = string(found[1])
			return nil
		}
		if err = errors.Join(err, t.ctx.Err()); err != nil {
			return fmt.Errorf("the node does not listen: %w\n%s", err, text)
		}
		time.Sleep(50 * time.Millisecond)
	}
}

func run(program string) error {
	home, err := os.MkdirTemp("", "openfeature")
	if err != nil {
		return err
	}
	defer os.RemoveAll(home)
	log, err := os.Create(filepath.Join(home, "node.log"))
	if err != nil {
		return err
	}
	defer log.Close()
	ctx, cancel := context.WithTimeout(context.Background(), 3*time.Minute)
	defer cancel()
	t := trial{ctx: ctx, program: program, home: home}
	node := t.command("node", "--set=http.port=0")
	node.Stdout, node.Stderr = log, log
	if err := node.Start(); err != nil {
		return err
	}
	defer node.Wait()
	defer node.Process.Signal(syscall.SIGTERM)
	if err := t.awaitAddress(log.Name()); err != nil {
		return err
	}
	if err := openfeature.SetProviderAndWait(ofrep.NewProvider(t.url)); err != nil {
		return err
	}
	t.expect("ann", nil, "default ERROR FLAG_NOT_FOUND")
	t.checkSwitch("on checkout", "true STATIC")
	t.checkShares()
	t.checkTenants()
	t.checkSwitch("off checkout", "false STATIC")
	if t.defects > 0 {
		return fmt.Errorf("%d checks have failed", t.defects)
	}
	fmt.Println("OpenFeature's provider for Go agrees in", t.evaluations, "evaluations.")
	return nil
}

func main() {
	if len(os.Args) != 2 || !filepath.IsAbs(os.Args[1]) {
		fmt.Fprintln(os.Stderr, "expected the absolute path of troupe")
		os.Exit(2)
	}
	if err := run(os.Args[1]); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}
