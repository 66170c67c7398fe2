%% The server and the client of README.md with gen_server. systems.py passes the ports and TLS as flags of erl.
-module(remote).
-behaviour(gen_server).
-export([main/1, init/1, handle_call/3, handle_cast/2]).

-define(RECEIVERS, 10002).
-define(LARGE_SERVICE, 1).
-define(KEY_STRIDE, 7919).
-define(TIMEOUT_MS, 30000).

%% The positions in the tally of the server.
-define(ROUND, 1).
-define(MESSAGES, 2).
-define(BYTES, 3).
-define(USED_RECEIVERS, 4).
-define(AWAITED, 5).

-record(counter, {tally, count = 0, last_round = -1}).
-record(traffic, {handles, first_receiver, receivers = 1, bytes}).

main([Role]) ->
    register(commands, self()),
    State = start(Role),
    io:put_chars("ready\n"),
    execute_commands(State).

start("server") ->
    Tally = atomics:new(?AWAITED, []),
    Start = fun(_) -> {ok, Pid} = gen_server:start_link(?MODULE, Tally, []), Pid end,
    persistent_term:put(handles, list_to_tuple(lists:map(Start, lists:seq(1, ?RECEIVERS)))),
    Tally;
start("client") ->
    %% A persistent term is not copied into each caller.
    persistent_term:put(handles, erpc:call('server@127.0.0.1', persistent_term, get, [handles], ?TIMEOUT_MS)),
    persistent_term:get(handles).

execute_commands(State) ->
    case io:get_line("") of
        eof ->
            halt();
        Line ->
            [Command | Numbers] = string:lexemes(Line, " \n"),
            Response = execute(Command, lists:map(fun list_to_integer/1, Numbers), State),
            io:put_chars([lists:join(" ", [io_lib:write(Word) || Word <- Response]), $\n]),
            execute_commands(State)
    end.

execute("begin", [], Tally) ->
    atomics:add(Tally, ?ROUND, 1),
    [atomics:put(Tally, Position, 0) || Position <- [?MESSAGES, ?BYTES, ?USED_RECEIVERS]],
    [done];
execute("await", [Messages], Tally) ->
    atomics:put(Tally, ?AWAITED, Messages),
    await(Tally, Messages),
    [atomics:get(Tally, Position) || Position <- [?MESSAGES, ?BYTES, ?USED_RECEIVERS]];
execute("send", [FirstReceiver, Receivers, Bytes, First, Count], Handles) ->
    Traffic = #traffic{handles = Handles, first_receiver = FirstReceiver, receivers = Receivers, bytes = Bytes},
    Send = fun(Number) -> gen_server:cast(receiver_of(Traffic, Number), payload(Traffic)) end,
    lists:foreach(Send, lists:seq(First, First + Count - 1)),
    [done];
execute("call", [FirstReceiver, Receivers, Bytes, _, Count, InFlight, BackgroundBytes], Handles) ->
    Traffic = #traffic{handles = Handles, first_receiver = FirstReceiver, receivers = Receivers, bytes = Bytes},
    Large = #traffic{handles = Handles, first_receiver = ?LARGE_SERVICE, bytes = BackgroundBytes},
    Begun = atomics:new(1, []),
    Background = [start_caller(Large, fun() -> atomics:get(Begun, 1) end, Count) || BackgroundBytes > 0],
    Callers = [start_caller(Traffic, fun() -> atomics:add_get(Begun, 1, 1) - 1 end, Count) || _ <- lists:seq(1, InFlight)],
    Sorted = lists:sort(latencies_of(Callers)),
    [lists:nth(Count * Percent div 100 + 1, Sorted) / 1000 || Percent <- [50, 99]] ++ [length(latencies_of(Background))].

%% ---- the server

init(Tally) -> {ok, #counter{tally = Tally}}.

handle_call(Payload, _, Counter) ->
    Next = count(Payload, Counter),
    {reply, Next#counter.count, Next}.

handle_cast(Payload, Counter) -> {noreply, count(Payload, Counter)}.

count(Payload, #counter{tally = Tally, count = Count, last_round = LastRound} = Counter) ->
    Round = atomics:get(Tally, ?ROUND),
    Round =:= LastRound orelse atomics:add(Tally, ?USED_RECEIVERS, 1),
    atomics:add(Tally, ?BYTES, byte_size(Payload)),
    Messages = atomics:add_get(Tally, ?MESSAGES, 1),
    Messages =:= atomics:get(Tally, ?AWAITED) andalso (commands ! arrival),
    Counter#counter{count = Count + 1, last_round = Round}.

await(Tally, Messages) ->
    atomics:get(Tally, ?MESSAGES) >= Messages orelse receive arrival -> await(Tally, Messages) end.

%% ---- the client

receiver_of(#traffic{handles = Handles, first_receiver = First, receivers = Receivers}, Number) ->
    element(1 + First + Number * ?KEY_STRIDE rem Receivers, Handles).

payload(#traffic{bytes = Bytes}) -> <<0:Bytes/unit:8>>.

start_caller(Traffic, NextNumber, Count) ->
    spawn_link(fun() -> commands ! {self(), call_next(Traffic, NextNumber, Count, [])} end).

call_next(Traffic, NextNumber, Count, Latencies) ->
    case NextNumber() of
        Number when Number < Count ->
            Sent = erlang:monotonic_time(nanosecond),
            true = gen_server:call(receiver_of(Traffic, Number), payload(Traffic), ?TIMEOUT_MS) >= 1,
            call_next(Traffic, NextNumber, Count, [erlang:monotonic_time(nanosecond) - Sent | Latencies]);
        _ ->
            Latencies
    end.

latencies_of(Callers) -> lists:flatmap(fun(Caller) -> receive {Caller, Latencies} -> Latencies end end, Callers).
