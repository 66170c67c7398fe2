%% The inputs and the arithmetic of the programs. problems.hpp has the same, with comments.
%%
%% Erlang keeps integers of more than 60 bits on the heap, which is slow. So words of 64 bits are computed in halves.
-module(savina_problems).
-export([scatter/1, checksum/1, complement/2, pinged_peer/2, payment/1, next_term/2, strip_area/2,
         moves/1, solutions/1, has_factor/2, unsorted/1, split/1, new_filter/2, apply_filter/3]).

-include("savina.hrl").

-define(HALF, 16#ffffffff).
-define(GOLDEN_HIGH, 16#9e3779b9).
-define(GOLDEN_LOW, 16#7f4a7c15).

-compile({inline, [low_product/2, high_product/2, golden_high/2]}).

%% The lower and the upper half of the product of two halves.
low_product(A, B) -> (A * (B band 16#ffff) + (((A * (B bsr 16)) band 16#ffff) bsl 16)) band ?HALF.
high_product(A, B) -> (((A * (B band 16#ffff)) bsr 16) + A * (B bsr 16)) bsr 16.

golden_high(High, Low) ->
    (high_product(Low, ?GOLDEN_LOW) + low_product(Low, ?GOLDEN_HIGH) + low_product(High, ?GOLDEN_LOW)) band ?HALF.

%% Index must be below 2^32 - 1.
scatter(Index) ->
    High = golden_high(0, Index + 1),
    golden_high(High, low_product(Index + 1, ?GOLDEN_LOW) bxor High) bsr 1.

checksum(Values) -> checksum(Values, 0, 0).

checksum([], High, Low) -> (High bsl 32) bor Low;
checksum([Value | Values], High, Low) ->
    Sum = Low * 31 + Value,
    checksum(Values, (High * 31 + (Sum bsr 32)) band ?HALF, Sum band ?HALF).

complement(First, Second) -> (6 - First - Second) rem 3.

pinged_peer(Sender, Step) -> scatter(Step * ?PEERS + Sender) rem ?PEERS.

%% Returns the source, the target and the amount.
payment(Index) ->
    Source = scatter(2 * Index) rem (?ACCOUNTS * 8 div 10),
    {Source, Source + 1 + scatter(2 * Index + 1) rem (?ACCOUNTS - Source - 1), 1 + Index rem 100}.

next_term(Series, Term) -> ((3700 + 30 * Series) * Term * ((1 bsl 24) - Term)) bsr 34.

height(X) when is_float(X) -> math:sqrt(1 + X * X * X) / (1 + X).

strip_area(Strip, Trapezoids) ->
    Width = 1 / Trapezoids,
    Edges = (height(float(Strip)) + height(Strip + Trapezoids * Width)) / 2,
    trunc(add_heights(1, Trapezoids, float(Strip), Width, Edges) * Width * 1.0e6).

add_heights(End, End, _, _, Sum) -> Sum;
add_heights(Index, End, Left, Width, Sum) when is_float(Left), is_float(Width), is_float(Sum) ->
    add_heights(Index + 1, End, Left, Width, Sum + height(Left + Index * Width)).

%% A board is {FreeColumns, Rising, Falling, Rows}.
moves({Free, Rising, Falling, _} = Board) -> moves(Free band bnot (Rising bor Falling), Board).

moves(0, _) -> [];
moves(Safe, {Free, Rising, Falling, Rows} = Board) ->
    Queen = Safe band -Safe,
    [{Free bxor Queen, (Rising bor Queen) bsl 1, (Falling bor Queen) bsr 1, Rows + 1} | moves(Safe bxor Queen, Board)].

solutions({Free, Rising, Falling, _}) -> solutions(Free, Rising, Falling).

solutions(0, _, _) -> 1;
solutions(Free, Rising, Falling) -> solutions(Free band bnot (Rising bor Falling), Free, Rising, Falling, 0).

solutions(0, _, _, _, Count) -> Count;
solutions(Safe, Free, Rising, Falling, Count) ->
    Queen = Safe band -Safe,
    Below = solutions(Free bxor Queen, (Rising bor Queen) bsl 1, (Falling bor Queen) bsr 1),
    solutions(Safe bxor Queen, Free, Rising, Falling, Count + Below).

has_factor(_, []) -> false;
has_factor(Candidate, [Prime | Primes]) -> Candidate rem Prime =:= 0 orelse has_factor(Candidate, Primes).

unsorted(Size) -> [scatter(Index) || Index <- lists:seq(0, Size - 1)].

%% The parts keep the order of the values, so that the pivots are those of the other systems.
split(Values) ->
    Pivot = lists:nth(length(Values) div 2 + 1, Values),
    split(lists:reverse(Values), Pivot, [], [], []).

split([], _, Low, Equal, High) -> {Low, Equal, High};
split([Value | Values], Pivot, Low, Equal, High) when Value < Pivot -> split(Values, Pivot, [Value | Low], Equal, High);
split([Value | Values], Pivot, Low, Equal, High) when Value > Pivot -> split(Values, Pivot, Low, Equal, [Value | High]);
split([Value | Values], Pivot, Low, Equal, High) -> split(Values, Pivot, Low, [Value | Equal], High).

new_filter(Channel, 1) -> {sampler, Channel};
new_filter(Channel, Position) ->
    First = (Channel * ?STAGES_IN_CHANNEL + Position) * ?TAPS,
    {fir, [scatter(First + Tap) rem 256 || Tap <- lists:seq(0, ?TAPS - 1)], []}.

%% Returns the output and the next state of the filter.
apply_filter({sampler, Channel} = Filter, Step, Value) when Step rem ?CHANNELS =:= Channel -> {Value, Filter};
apply_filter({sampler, _} = Filter, _, _) -> {0, Filter};
apply_filter({fir, Weights, Earlier}, _, Value) ->
    History = [Value | lists:sublist(Earlier, ?TAPS - 1)],
    {dot_product(Weights, History, 0), {fir, Weights, History}}.

dot_product(_, [], Sum) -> Sum;
dot_product([Weight | Weights], [Value | Values], Sum) -> dot_product(Weights, Values, Sum + Weight * Value).
