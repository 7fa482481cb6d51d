using System.Text;
using Kv.Server.Corruption;
using Kv.Server.Startup;
using Kv.Testing;

namespace Kv.Node.Tests.Corruption;

public sealed class StartProgressTests
{
    [Theory]
    [InlineData(StartPhase.Opening, 1, 200, true)]
    [InlineData(StartPhase.Opening, 0, 503, false)]
    [InlineData(StartPhase.Fetching, 1, 200, true)]
    [InlineData(StartPhase.Waiting, 0, 200, false)]
    public void A_long_start_is_live_unless_it_is_stuck(StartPhase phase, long bytes, int live, bool isAdvancing)
    {
        var time = new ManualTime(DateTimeOffset.UnixEpoch);
        long read = 100;
        var port = new MetricsPort(new StartProgress(time, () => read));
        port.Progress.Enter(phase);

        time.Advance(TimeSpan.FromHours(1));
        if (phase == StartPhase.Fetching)
            port.Progress.OnFetched(bytes);
        else
            read += bytes;

        Assert.Equal(live, port.Answer("/livez").Status);
        Assert.Equal((503, 503), (port.Answer("/readyz").Status, port.Answer("/health").Status));
        Assert.Equal(
            new StartStatus(phase, bytes, isAdvancing),
            StartStatus.Parse(Encoding.UTF8.GetString(port.Answer(StartStatus.Path).Body.Span)));
    }
}
