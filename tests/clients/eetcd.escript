#!/usr/bin/env escript
%% Checks one promise with Erlang's eetcd, and exits with an error if it is broken. See README.md.
%%
%%   escript eetcd.escript CHECK HOST:PORT...
-mode(compile).

-define(STORE, store).
-define(WRITE_COUNT, 50).
-define(WAIT_MAX_MS, 10_000).
-define(QUIET_MS, 500).
-define(SHORT_TTL_SECONDS, 4).

main([Check | Endpoints]) ->
    {ok, _} = application:ensure_all_started(eetcd),
    {ok, _} = eetcd:open(?STORE, Endpoints),
    check(Check),
    io:format("passed ~s~n", [Check]).

%% Each write concerns both watchers, so their responses are ready at the same moment.
check("watchers") ->
    {ok, Opened, KeyId} = eetcd_watch:watch(?STORE, key("/events/key")),
    {ok, Stream, PrefixId} = eetcd_watch:watch(?STORE, eetcd_watch:with_prefix(key("/events/")), Opened),
    [{ok, _} = eetcd_kv:put(?STORE, "/events/key", Value) || Value <- values()],
    Events = receive_events(Stream, 2 * ?WRITE_COUNT),
    [must_equal(values(), [Value || {Id, Value} <- Events, Id =:= Watcher]) || Watcher <- [KeyId, PrefixId]];

%% Early trailers race with the client's reset of the stream, so one attempt could miss them.
check("unwatch") ->
    lists:foreach(fun watch_once/1, values()),
    must_stay_quiet();

%% The proclamations are concurrent, so that several of them are applied together.
check("election") ->
    Lease = grant(60),
    {ok, #{leader := Leader}} = eetcd_election:campaign(?STORE, <<"/election">>, Lease, <<"elected">>),
    {ok, #{leader := #{value := <<"elected">>}} = Observer} =
        eetcd_election:observe(?STORE, <<"/election">>, ?WAIT_MAX_MS),
    Proclaim = fun(Value) -> {ok, _} = eetcd_election:proclaim(?STORE, Leader, Value) end,
    [spawn_link(fun() -> Proclaim(Value) end) || Value <- values()],
    Seen = receive_proclamations(Observer, ?WRITE_COUNT),
    must_equal(lists:sort(values()), lists:sort([Value || #{value := Value} <- Seen])),
    Revisions = [Revision || #{mod_revision := Revision} <- Seen],
    must_equal(lists:usort(Revisions), Revisions);

%% A lease that is not renewed is the clock. When it expires, the others have lived for twice their TTL.
check("leases") ->
    Leases = [keep_alive(grant(?SHORT_TTL_SECONDS)) || _ <- lists:seq(1, 10)],
    await_expiry(grant(2 * ?SHORT_TTL_SECONDS)),
    [{ok, _} = eetcd_lease:time_to_live(?STORE, Lease, false) || Lease <- Leases],
    must_stay_quiet().

watch_once(Value) ->
    {ok, Stream, Id} = eetcd_watch:watch(?STORE, key("/events/key")),
    {ok, _} = eetcd_kv:put(?STORE, "/events/key", Value),
    must_equal([{Id, Value}], receive_events(Stream, 1)),
    {ok, [#{canceled := true}], []} = eetcd_watch:unwatch(Stream, ?WAIT_MAX_MS).

receive_events(_Stream, Missing) when Missing =< 0 ->
    [];
receive_events(Stream, Missing) ->
    Message = next_message({events, Missing}, ?WAIT_MAX_MS),
    case eetcd_watch:watch_stream(Stream, Message) of
        {ok, Next, #{watch_id := Id, events := Events}} ->
            [{Id, Value} || #{kv := #{value := Value}} <- Events] ++ receive_events(Next, Missing - length(Events));
        {more, Next} ->
            receive_events(Next, Missing);
        _ ->
            error({unexpected, Message})
    end.

receive_proclamations(_Observer, 0) ->
    [];
receive_proclamations(Observer, Missing) ->
    Message = next_message({proclamations, Missing}, ?WAIT_MAX_MS),
    {ok, #{leader := Proclaimed} = Next} = eetcd_election:observe_stream(Observer, Message),
    [Proclaimed | receive_proclamations(Next, Missing - 1)].

%% The library's supervisor could hide a crash of the renewing process, so it is monitored.
keep_alive(Lease) ->
    {ok, Renewer} = eetcd_lease:keep_alive(?STORE, Lease),
    monitor(process, Renewer),
    Lease.

await_expiry(Lease) ->
    {ok, Stream, _} = eetcd_watch:watch(?STORE, eetcd_watch:with_filter_put(key("/clock"))),
    Put = eetcd_kv:with_value(eetcd_kv:with_key(eetcd_kv:new(?STORE), "/clock"), "running"),
    {ok, _} = eetcd_kv:put(eetcd_kv:with_lease(Put, Lease)),
    Message = next_message(expiry, timer:seconds(2 * ?SHORT_TTL_SECONDS) + ?WAIT_MAX_MS),
    case eetcd_watch:watch_stream(Stream, Message) of
        {ok, _, #{events := [#{type := 'DELETE'}]}} -> ok;
        _ -> error({unexpected, Message})
    end.

grant(Seconds) ->
    {ok, #{'ID' := Lease}} = eetcd_lease:grant(?STORE, Seconds),
    Lease.

key(Key) -> eetcd_watch:with_key(eetcd_watch:new(), Key).

values() -> [integer_to_binary(Number) || Number <- lists:seq(1, ?WRITE_COUNT)].

next_message(Awaited, WaitMaxMs) ->
    receive Message -> Message
    after WaitMaxMs -> error({missing, Awaited})
    end.

must_stay_quiet() ->
    receive Message -> error({unexpected, Message})
    after ?QUIET_MS -> ok
    end.

must_equal(Same, Same) -> ok;
must_equal(Expected, Actual) -> error({expected, Expected, got, Actual}).
