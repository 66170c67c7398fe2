%% The service `pricing` in Erlang/OTP. docs/design/comparison.md compares it with the other versions.

%% Part: service
-module(pricing).
-behaviour(gen_server).

-export([price/2, requests/0]).
-export([workers/0, start_link/1, init/1, handle_call/3, handle_cast/2]).
-export([main/0]).

%% Returns {ok, Price} or {error, Reason} within Timeout milliseconds.
price(Order, Timeout) ->
    Worker = lists:nth(erlang:unique_integer([monotonic, positive]) rem 3 + 1, workers()),
    try gen_server:call(Worker, {price, Order}, Timeout) of
        Price -> count(answered), {ok, Price}
    catch
        exit:{timeout, _} -> count(expired), {error, expired};
        exit:_ -> count(crashed), {error, crashed}
    end.

%% Returns the number of requests by outcome.
requests() -> maps:from_list(ets:tab2list(pricing_requests)).

count(Outcome) -> ets:update_counter(pricing_requests, Outcome, 1, {Outcome, 0}).

workers() -> [pricing_1, pricing_2, pricing_3].

start_link(Name) -> gen_server:start_link({local, Name}, ?MODULE, [], []).

init([]) -> {ok, no_state}.

%% An order without a positive count crashes the worker.
handle_call({price, {_Item, Count}}, _From, State) when Count > 0 -> {reply, 2.5 * Count, State}.

handle_cast(_Message, State) -> {noreply, State}.

%% Part: tests
%% The supervisor may replace a worker after its caller has the error, so this test waits.
replaces_workers_that_crash() ->
    [{error, crashed} = price({tea, 0}, 1000) || _ <- workers()],
    timer:sleep(100),
    [{ok, 5.0} = price({tea, 2}, 1000) || _ <- workers()],
    #{answered := 3, crashed := 3} = requests().

%% OTP has no virtual time, so this test waits.
responds_once_and_in_time_after_a_loss() ->
    [lose_messages(Worker) || Worker <- workers()],
    {Microseconds, {error, expired}} = timer:tc(fun() -> price({tea, 2}, 50) end),
    true = Microseconds < 100_000,
    receive Response -> error({second_response, Response}) after 100 -> ok end.

%% Replaces a worker by a process that reads no messages.
lose_messages(Worker) ->
    ok = supervisor:terminate_child(pricing_sup, Worker),
    register(Worker, spawn_link(timer, sleep, [infinity])).

%% Part: measurement
measure(Calls) ->
    Start = erlang:monotonic_time(),
    Latencies = [latency() || _ <- lists:seq(1, Calls)],
    Seconds = (erlang:monotonic_time() - Start) / erlang:convert_time_unit(1, second, native),
    Median = lists:nth(Calls div 2, lists:sort(Latencies)),
    io:format("Erlang, a process calls\t~.2f\t~b~n", [Median / 1000, round(Calls / Seconds)]).

latency() ->
    Start = erlang:monotonic_time(nanosecond),
    price({tea, 2}, 50),
    erlang:monotonic_time(nanosecond) - Start.

main() ->
    logger:set_primary_config(level, none),
    {ok, _} = pricing_sup:start_link(),
    replaces_workers_that_crash(),
    measure(100_000),
    responds_once_and_in_time_after_a_loss().
