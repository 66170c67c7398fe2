%% The workloads of README.md in Erlang/OTP. Each server is a gen_server below one supervisor.
-module(otp).
-behaviour(gen_server).
-export([main/1, start_link/1, init/1, handle_call/3, handle_cast/2]).

-define(CLIENTS, 8).
-define(FAN_WIDTH, 8).
-define(CHAIN_LENGTH, 5).
-define(KEYS, 100000).
-define(KEYS_PER_CLIENT, (?KEYS div ?CLIENTS)).
-define(KEY_STRIDE, 7919).
-define(CRASH_PERIOD, 100).
-define(TIMEOUT_MS, 1000).

%% Servers

start_link({crashing, _} = State) -> gen_server:start_link({local, crashing}, ?MODULE, State, []);
start_link(State) -> gen_server:start_link(?MODULE, State, []).

init(supervisor) ->
    {ok, {#{strategy => simple_one_for_one, intensity => 1000000, period => 1},
          [#{id => server, start => {?MODULE, start_link, []}}]}};
init(State) ->
    {ok, State}.

handle_call(Number, _, server) ->
    {reply, Number + 1, server};
handle_call(Number, _, {aggregator, Servers} = State) ->
    Requests = [gen_server:send_request(Server, Number) || Server <- Servers],
    {reply, lists:sum([response(Request) || Request <- Requests]), State};
handle_call(Number, _, {stage, Next} = State) ->
    {reply, gen_server:call(Next, Number, ?TIMEOUT_MS) + 1, State};
handle_call(_, _, {counter, Count}) ->
    {reply, Count + 1, {counter, Count + 1}};
handle_call(_, _, {crashing, Requests}) when Requests + 1 =:= ?CRASH_PERIOD ->
    error(planned_crash);
handle_call(Number, _, {crashing, Requests}) ->
    {reply, Number + 1, {crashing, Requests + 1}}.

handle_cast(_, State) -> {noreply, State}.

response(Request) ->
    {reply, Response} = gen_server:receive_response(Request, ?TIMEOUT_MS),
    Response.

start(State) ->
    {ok, Server} = supervisor:start_child(servers, [State]),
    Server.

chain(1) -> start(server);
chain(Length) -> start({stage, chain(Length - 1)}).

%% The target of each client. With keys it is the index of the client.
targets(request) ->
    lists:duplicate(?CLIENTS, start(server));
targets(fan_out) ->
    [start({aggregator, [start(server) || _ <- lists:seq(1, ?FAN_WIDTH)]}) || _ <- lists:seq(1, ?CLIENTS)];
targets(chain) ->
    [chain(?CHAIN_LENGTH) || _ <- lists:seq(1, ?CLIENTS)];
targets(keys) ->
    ets:new(counters, [named_table, {read_concurrency, true}]),
    [ets:insert(counters, {integer_to_binary(Key), start({counter, 0})}) || Key <- lists:seq(0, ?KEYS - 1)],
    lists:seq(0, ?CLIENTS - 1);
targets(crash) ->
    start({crashing, 0}),
    lists:duplicate(?CLIENTS, crashing).

%% Clients

call(keys, Index, Number, _) ->
    Key = integer_to_binary(Number * ?KEY_STRIDE rem ?KEYS_PER_CLIENT * ?CLIENTS + Index),
    gen_server:call(ets:lookup_element(counters, Key, 2), Number, ?TIMEOUT_MS);
call(crash, Name, Number, Sent) ->
    try
        gen_server:call(Name, Number, ?TIMEOUT_MS)
    catch exit:_ ->
        true = now_ns() - Sent < ?TIMEOUT_MS * 1000000,
        erlang:yield(), % The supervisor needs the thread for the restart.
        call(crash, Name, Number, Sent)
    end;
call(_, Server, Number, _) ->
    gen_server:call(Server, Number, ?TIMEOUT_MS).

expected(fan_out, Number) -> (Number + 1) * ?FAN_WIDTH;
expected(chain, Number) -> Number + ?CHAIN_LENGTH;
expected(keys, Number) -> Number div ?KEYS_PER_CLIENT + 1;
expected(_, Number) -> Number + 1.

client(Workload, Target, Number) ->
    receive {round, Parent, End} ->
        {Next, Latencies} = requests(Workload, Target, Number, End, <<>>),
        Parent ! {self(), Latencies},
        client(Workload, Target, Next)
    end.

%% The latencies are a binary, which the garbage collector does not copy.
requests(Workload, Target, Number, End, Latencies) ->
    case now_ns() of
        Sent when Sent < End; Workload =:= keys, Number < ?KEYS_PER_CLIENT ->
            Response = call(Workload, Target, Number, Sent),
            Latency = now_ns() - Sent,
            Response = expected(Workload, Number),
            requests(Workload, Target, Number + 1, End, <<Latencies/binary, Latency:64>>);
        _ ->
            {Number, Latencies}
    end.

%% Measurement

now_ns() -> os:perf_counter(nanosecond).

run_round(Clients, Milliseconds) ->
    Start = now_ns(),
    [Client ! {round, self(), Start + Milliseconds * 1000000} || Client <- Clients],
    Parts = [receive {Client, Part} -> Part; {'DOWN', _, _, _, Reason} -> error(Reason) end || Client <- Clients],
    Seconds = (now_ns() - Start) / 1.0e9,
    Latencies = lists:sort([Latency || Part <- Parts, <<Latency:64>> <= Part]),
    Count = length(Latencies),
    io:format("round ~f ~f~n", [Count / Seconds, lists:nth(Count * 99 div 100 + 1, Latencies) / 1000]),
    garbage_collect().

main([Name, Threads, Rounds, Milliseconds]) ->
    true = erlang:system_info(schedulers_online) =:= list_to_integer(Threads),
    logger:set_primary_config(level, none),
    {ok, _} = supervisor:start_link({local, servers}, ?MODULE, supervisor),
    Workload = list_to_existing_atom(Name),
    {Clients, _} = lists:unzip([spawn_monitor(fun() -> client(Workload, Target, 0) end) || Target <- targets(Workload)]),
    [run_round(Clients, list_to_integer(Milliseconds)) || _ <- lists:seq(1, list_to_integer(Rounds))],
    halt().
