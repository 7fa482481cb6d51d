using Kv.Benchmarks;

// Responses are read on the threads that poll the sockets, because the members may need the same cores.
if (args is ["nodes-carried", ..])
    Environment.SetEnvironmentVariable("DOTNET_SYSTEM_NET_SOCKETS_INLINE_COMPLETIONS", "1");
return await new CommandLine().Build().Parse(args).InvokeAsync();
