%% The Savina programs of README.md with plain processes of Erlang. serve.hpp describes its input and output.
-module(savina).
-export([main/0]).

-import(savina_problems, [scatter/1, checksum/1, complement/2, pinged_peer/2, payment/1, next_term/2, strip_area/2,
                          moves/1, solutions/1, has_factor/2, unsorted/1, split/1, new_filter/2, apply_filter/3]).

-include("savina.hrl").

main() ->
    case io:fread("", "~a ~d") of
        {ok, [Name, Size]} ->
            Start = erlang:monotonic_time(nanosecond),
            Result = run(Name, Size),
            io:format("~b ~.9f~n", [Result, (erlang:monotonic_time(nanosecond) - Start) / 1.0e9]),
            main();
        eof ->
            halt()
    end.

%% Each run has a process of its own, so that it inherits neither messages nor a grown heap.
run(Name, Size) ->
    {_, Monitor} = spawn_monitor(fun() -> exit({result, program(Name, Size)}) end),
    receive {'DOWN', Monitor, process, _, Reason} -> {result, Result} = Reason, Result end.

%% The process of the run adds the partial results, as the adder does in the other systems.
program(Name, Size) ->
    Total = self(),
    add(start(Name, Size, Total), 0).

add(0, Sum) -> Sum;
add(Missing, Sum) -> receive Part -> add(Missing - 1, Sum + Part) end.

%% Starts a program, and returns the number of its partial results.
start(ping_pong, Size, Total) -> spawn(fun() -> pinger(Size, Total) end), 1;
start(ring, Size, Total) -> ring(Size, Total), 1;
start(counting, Size, Total) -> spawn(fun() -> repeat(Size, fun(Step) -> Total ! Step end) end), Size;
start(fork_join, Size, Total) -> spawn(fun() -> fork_join(Size, Total) end), Size;
start(throughput, Size, Total) -> spawn(fun() -> throughput(Size, Total) end), ?RECEIVERS;
start(chameneos, Size, Total) -> spawn(fun() -> chameneos(Size, Total) end), ?CREATURES;
start(big, Size, Total) -> big(Size, Total), ?PEERS;
start(dictionary, Size, Total) -> spawn(fun() -> dictionary(Size, Total) end), ?READERS;
start(philosophers, Size, Total) -> spawn(fun() -> philosophers(Size, Total) end), ?SEATS;
start(banking, Size, Total) -> spawn(fun() -> banking(Size, Total) end), ?ACCOUNTS;
start(bounded_buffer, Size, Total) -> spawn(fun() -> bounded_buffer(Size, Total) end), 1;
start(logistic_map, Size, Total) -> spawn(fun() -> logistic_map(Size, Total) end), ?SERIES;
start(trapezoid, Size, Total) -> spawn_all(?STRIPS, fun(Strip) -> Total ! strip_area(Strip, Size) end), ?STRIPS;
start(queens, Size, Total) -> spawn(fun() -> queens(Size, Total) end), 1;
start(sieve, Size, Total) -> spawn(fun() -> sieve(Size, Total) end), 1;
start(quicksort, Size, Total) -> spawn(fun() -> Total ! checksum(sort(unsorted(Size))) end), 1;
start(filter_bank, Size, Total) -> spawn(fun() -> filter_bank(Size, Total) end), 1;
start(skynet, Size, Total) -> spawn(fun() -> subtree(0, Size, Total) end), 1;
start(pairs, Size, Total) -> spawn_all(?PAIRS, fun(_) -> pinger(Size, Total) end), ?PAIRS.

repeat(Count, Action) -> repeat(0, Count, Action).

repeat(Count, Count, _) -> ok;
repeat(Index, Count, Action) -> Action(Index), repeat(Index + 1, Count, Action).

%% Returns a tuple of processes, for `nth`.
spawn_all(Count, Body) -> list_to_tuple([spawn(fun() -> Body(Index) end) || Index <- lists:seq(0, Count - 1)]).

nth(Index, Tuple) -> element(Index + 1, Tuple).

send_all(Processes, Message) -> repeat(tuple_size(Processes), fun(Index) -> nth(Index, Processes) ! Message end).

%% ---- ping-pong

pinger(Size, Total) -> Total ! ping(spawn(fun ponger/0), 0, Size, 0).

ping(_, Size, Size, Sum) -> Sum;
ping(Partner, Step, Size, Sum) ->
    Partner ! {Step, self()},
    receive Value -> ping(Partner, Step + 1, Size, Sum + Value) end.

ponger() -> receive {Step, Sender} -> Sender ! Step, ponger() end.

%% ---- thread ring

ring(Size, Total) ->
    Members = spawn_all(?RING_LENGTH, fun(Index) -> receive {next, Next} -> ring_member(Index, Next, Total) end end),
    repeat(?RING_LENGTH, fun(Index) -> nth(Index, Members) ! {next, nth((Index + 1) rem ?RING_LENGTH, Members)} end),
    nth(0, Members) ! {token, Size, 0}.

ring_member(Index, Next, Total) ->
    receive
        {token, 0, Sum} -> Total ! Sum;
        {token, HopsLeft, Sum} -> Next ! {token, HopsLeft - 1, Sum + Index}, ring_member(Index, Next, Total)
    end.

%% ---- fork-join, and its throughput

fork_join(Size, Total) ->
    Forked = fun() -> receive Index -> Total ! scatter(Index) end end,
    repeat(Size, fun(Index) -> spawn(Forked) ! Index end).

throughput(Size, Total) ->
    Receivers = spawn_all(?RECEIVERS, fun(_) -> Total ! receiver(Size, 0) end),
    repeat(Size * ?RECEIVERS, fun(Index) -> nth(Index rem ?RECEIVERS, Receivers) ! Index end).

receiver(0, Sum) -> Sum;
receiver(Missing, Sum) -> receive Index -> receiver(Missing - 1, Sum + scatter(Index)) end.

%% ---- chameneos

chameneos(Size, Total) ->
    Mall = self(),
    spawn_all(?CREATURES, fun(Index) -> Total ! creature(Index rem 3, 0, Mall) end),
    mall(Size).

mall(0) -> repeat(?CREATURES, fun(_) -> receive {_, Guest} -> Guest ! closed end end);
mall(MeetingsLeft) ->
    receive {_, Waiting} -> receive Visitor -> Waiting ! Visitor end end,
    mall(MeetingsLeft - 1).

creature(Colour, Meetings, Mall) ->
    Mall ! {Colour, self()},
    receive
        closed ->
            Meetings;
        {Other, Partner} ->
            Next = complement(Colour, Other),
            Partner ! Next,
            creature(Next, Meetings + 1, Mall);
        Next ->
            creature(Next, Meetings + 1, Mall)
    end.

%% ---- big

big(Size, Total) ->
    Peers = spawn_all(?PEERS, fun(Index) -> receive {peers, All} -> peer(Index, 0, 0, Size, All, Total) end end),
    send_all(Peers, {peers, Peers}),
    send_all(Peers, {pong, 0}).

peer(Index, Step, Sum, Size, Peers, Total) ->
    receive
        {ping, Sender} ->
            Sender ! {pong, Index},
            peer(Index, Step, Sum, Size, Peers, Total);
        {pong, Value} when Step =:= Size ->
            Total ! Sum + Value,
            peer(Index, Step, Sum, Size, Peers, Total);
        {pong, Value} ->
            nth(pinged_peer(Index, Step), Peers) ! {ping, self()},
            peer(Index, Step + 1, Sum + Value, Size, Peers, Total)
    end.

%% ---- concurrent dictionary

dictionary(Size, Total) ->
    Words = self(),
    spawn_all(?READERS, fun(Index) -> Total ! reader(Index, 0, Size, Words, 0) end),
    librarian(Size * ?READERS, #{}).

librarian(0, _) -> ok;
librarian(Missing, Entries) ->
    receive
        {Reader, Step, Sender} ->
            Key = scatter(Step) rem 500 * ?READERS + Reader,
            Next = case Step rem 10 of 0 -> Entries#{Key => Step + Reader}; _ -> Entries end,
            Sender ! maps:get(Key, Next, 0),
            librarian(Missing - 1, Next)
    end.

reader(_, Size, Size, _, Sum) -> Sum;
reader(Index, Step, Size, Words, Sum) ->
    Words ! {Index, Step, self()},
    receive Value -> reader(Index, Step + 1, Size, Words, Sum + Value) end.

%% ---- dining philosophers

philosophers(Size, Total) ->
    Waiter = self(),
    Guests = spawn_all(?SEATS, fun(Seat) -> Total ! philosopher(Seat, 0, Size, Waiter) end),
    arbitrator(erlang:make_tuple(?SEATS, thinking), Guests).

philosopher(_, Size, Size, _) -> Size;
philosopher(Seat, Meals, Size, Waiter) ->
    Waiter ! {hungry, Seat},
    receive eat -> Waiter ! {sated, Seat} end,
    philosopher(Seat, Meals + 1, Size, Waiter).

arbitrator(Seats, Guests) ->
    receive
        {hungry, Seat} ->
            arbitrator(offer(Seat, setelement(Seat + 1, Seats, hungry), Guests), Guests);
        {sated, Seat} ->
            Released = setelement(Seat + 1, Seats, thinking),
            arbitrator(offer(right(Seat), offer(left(Seat), Released, Guests), Guests), Guests)
    end.

left(Seat) -> (Seat + ?SEATS - 1) rem ?SEATS.
right(Seat) -> (Seat + 1) rem ?SEATS.

offer(Seat, Seats, Guests) ->
    case {nth(left(Seat), Seats), nth(Seat, Seats), nth(right(Seat), Seats)} of
        {Left, hungry, Right} when Left =/= eating, Right =/= eating ->
            nth(Seat, Guests) ! eat,
            setelement(Seat + 1, Seats, eating);
        _ ->
            Seats
    end.

%% ---- bank transactions

banking(Size, Total) ->
    Teller = self(),
    Accounts = spawn_all(?ACCOUNTS, fun(Index) -> Total ! Index * account(?OPENING_BALANCE, Teller) end),
    repeat(Size, fun(Index) ->
        {Source, Target, Amount} = payment(Index),
        nth(Source, Accounts) ! {transfer, Amount, nth(Target, Accounts)}
    end),
    repeat(Size, fun(_) -> receive receipt -> ok end end),
    send_all(Accounts, close).

%% With a new reference, the receive skips the messages that were in the mailbox before.
account(Balance, Teller) ->
    receive
        {transfer, Amount, Target} ->
            Reference = make_ref(),
            Target ! {deposit, Amount, self(), Reference},
            receive Reference -> Teller ! receipt end,
            account(Balance - Amount, Teller);
        {deposit, Amount, Sender, Reference} ->
            Sender ! Reference,
            account(Balance + Amount, Teller);
        close ->
            Balance
    end.

%% ---- bounded buffer

-record(buffer, {idle, items = queue:new(), count = 0, blocked = queue:new()}).

bounded_buffer(Size, Total) ->
    Manager = self(),
    Consumers = spawn_all(?CONSUMERS, fun(_) -> consumer(Manager) end),
    spawn_all(?SUPPLIERS, fun(Index) ->
        repeat(Size, fun(Step) ->
            Manager ! {supplied, self(), Step * ?SUPPLIERS + Index},
            receive resume -> ok end
        end)
    end),
    Total ! manager(Size * ?SUPPLIERS, 0, #buffer{idle = queue:from_list(tuple_to_list(Consumers))}).

consumer(Manager) -> receive Item -> Manager ! {consumed, self(), scatter(Item)}, consumer(Manager) end.

manager(0, Sum, _) -> Sum;
manager(Missing, Sum, Buffer) ->
    receive
        {supplied, Supplier, Item} -> manager(Missing, Sum, put_item(Supplier, Item, Buffer));
        {consumed, Consumer, Digest} -> manager(Missing - 1, Sum + Digest, take_item(Consumer, Buffer))
    end.

put_item(Supplier, Item, #buffer{idle = Idle, items = Items, count = Count, blocked = Blocked} = Buffer) ->
    case queue:out(Idle) of
        {{value, Consumer}, Others} ->
            Consumer ! Item,
            Supplier ! resume,
            Buffer#buffer{idle = Others};
        {empty, _} when Count < ?BUFFER_CAPACITY ->
            Supplier ! resume,
            Buffer#buffer{items = queue:in(Item, Items), count = Count + 1};
        {empty, _} ->
            Buffer#buffer{blocked = queue:in({Supplier, Item}, Blocked)}
    end.

take_item(Consumer, #buffer{idle = Idle, count = 0} = Buffer) -> Buffer#buffer{idle = queue:in(Consumer, Idle)};
take_item(Consumer, #buffer{items = Items, count = Count, blocked = Blocked} = Buffer) ->
    {{value, First}, Rest} = queue:out(Items),
    Consumer ! First,
    case queue:out(Blocked) of
        {{value, {Supplier, Item}}, Others} ->
            Supplier ! resume,
            Buffer#buffer{items = queue:in(Item, Rest), blocked = Others};
        {empty, _} ->
            Buffer#buffer{items = Rest, count = Count - 1}
    end.

%% ---- logistic map

logistic_map(Size, Total) ->
    Master = self(),
    Workers = spawn_all(?SERIES, fun(Index) -> series_worker(Index, ?FIRST_TERM, spawn(fun term_computer/0), Master) end),
    send_all(Workers, advance),
    series_master(erlang:make_tuple(?SERIES, {0, 0}), Size, Workers, Total).

term_computer() -> receive {Series, Term, Sender} -> Sender ! {term, next_term(Series, Term)}, term_computer() end.

series_worker(Index, Term, Computer, Master) ->
    receive advance -> Computer ! {Index, Term, self()} end,
    receive {term, Next} -> Master ! {Index, Next}, series_worker(Index, Next, Computer, Master) end.

series_master(Progress, Size, Workers, Total) ->
    receive
        {Series, Term} ->
            {Steps, Sum} = nth(Series, Progress),
            case Steps + 1 of
                Size -> Total ! Sum + Term;
                _ -> nth(Series, Workers) ! advance
            end,
            series_master(setelement(Series + 1, Progress, {Steps + 1, Sum + Term}), Size, Workers, Total)
    end.

%% ---- N queens

queens(Size, Total) ->
    Dealer = self(),
    Solvers = spawn_all(?SOLVERS, fun(_) -> solver(Dealer) end),
    Dealer ! {(1 bsl Size) - 1, 0, 0, 0},
    Total ! dealer(0, 0, 0, Solvers).

dealer(Dealt, Dealt, Sum, _) when Dealt > 0 -> Sum;
dealer(Dealt, Solved, Sum, Solvers) ->
    receive
        Count when is_integer(Count) -> dealer(Dealt, Solved + 1, Sum + Count, Solvers);
        Board -> nth(Dealt rem ?SOLVERS, Solvers) ! Board, dealer(Dealt + 1, Solved, Sum, Solvers)
    end.

solver(Dealer) ->
    receive
        {_, _, _, ?DISTRIBUTED_ROWS} = Board -> Dealer ! solutions(Board);
        Board -> lists:foreach(fun(Next) -> Dealer ! Next end, moves(Board)), Dealer ! 0
    end,
    solver(Dealer).

%% ---- sieve of Eratosthenes

sieve(Size, Total) ->
    First = spawn_filter(),
    repeat((Size - 2) div 2, fun(Index) -> First ! 3 + 2 * Index end),
    First ! {count, 0, Total}.

spawn_filter() -> spawn(fun() -> prime_filter([], 0, none) end).

%% The primes ascend, since the small ones divide the most candidates.
prime_filter(Primes, Count, Next) ->
    receive
        {count, Earlier, Total} when Next =:= none -> Total ! Earlier + Count;
        {count, Earlier, Total} -> Next ! {count, Earlier + Count, Total};
        Candidate ->
            case has_factor(Candidate, Primes) of
                true -> prime_filter(Primes, Count, Next);
                false when Count < ?PRIMES_IN_FILTER -> prime_filter(Primes ++ [Candidate], Count + 1, Next);
                false ->
                    Target = case Next of none -> spawn_filter(); _ -> Next end,
                    Target ! Candidate,
                    prime_filter(Primes, Count, Target)
            end
    end.

%% ---- quicksort

sort(Values) when length(Values) =< ?MAX_SORTED_ALONE -> lists:sort(Values);
sort(Values) ->
    {Low, Equal, High} = split(Values),
    Parent = self(),
    spawn(fun() -> Parent ! {low, sort(Low)} end),
    spawn(fun() -> Parent ! {high, sort(High)} end),
    receive {low, SortedLow} -> receive {high, SortedHigh} -> SortedLow ++ Equal ++ SortedHigh end end.

%% ---- filter bank

filter_bank(Size, Total) ->
    Sink = spawn(fun() -> Total ! checksum(mixer(Size, #{}, [])) end),
    Channels = list_to_tuple([channel(Channel, 0, Sink) || Channel <- lists:seq(0, ?CHANNELS - 1)]),
    repeat(Size, fun(Step) -> send_all(Channels, {Step, scatter(Step)}) end).

channel(_, ?STAGES_IN_CHANNEL, Sink) -> Sink;
channel(Channel, Position, Sink) ->
    Next = channel(Channel, Position + 1, Sink),
    spawn(fun() -> filter_stage(new_filter(Channel, Position), Next) end).

filter_stage(Filter, Next) ->
    receive
        {Step, Value} ->
            {Output, Updated} = apply_filter(Filter, Step, Value),
            Next ! {Step, Output},
            filter_stage(Updated, Next)
    end.

%% Each channel keeps the order of the steps, so they are completed in order.
mixer(0, _, Sums) -> lists:reverse(Sums);
mixer(Missing, Open, Sums) ->
    receive
        {Step, Value} ->
            case maps:get(Step, Open, {0, 0}) of
                {?CHANNELS - 1, Sum} -> mixer(Missing - 1, maps:remove(Step, Open), [Sum + Value | Sums]);
                {Count, Sum} -> mixer(Missing, Open#{Step => {Count + 1, Sum + Value}}, Sums)
            end
    end.

%% ---- Skynet

subtree(First, 1, Parent) -> Parent ! First;
subtree(First, Size, Parent) ->
    Self = self(),
    Leaves = Size div ?SKYNET_WIDTH,
    repeat(?SKYNET_WIDTH, fun(Index) -> spawn(fun() -> subtree(First + Index * Leaves, Leaves, Self) end) end),
    Parent ! add(?SKYNET_WIDTH, 0).
