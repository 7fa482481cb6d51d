using System.Net;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;

namespace Kv.Operator.Tests;

internal static class LocalWebApplication
{
    /// <summary>Serves the given middleware on a free loopback port.</summary>
    public static async Task<WebApplication> StartAsync(Action<IApplicationBuilder> configure)
    {
        var builder = WebApplication.CreateEmptyBuilder(new WebApplicationOptions());
        builder.WebHost.UseKestrelCore().ConfigureKestrel(kestrel => kestrel.Listen(IPAddress.Loopback, 0));
        WebApplication app = builder.Build();
        configure(app);
        await app.StartAsync();
        return app;
    }
}
