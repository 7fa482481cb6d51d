using Kv.Files;
using Kv.Primitives;
using Kv.Testing;

namespace Kv.Node.Tests.Startup;

public sealed class DataMarkerTests : IDisposable
{
    private readonly TempDirectory _folder = new();

    [Fact]
    public void Starting_without_data_is_refused_once_the_marker_exists()
    {
        string marker = _folder["marker"];

        DataMarker.RequireNone(marker, "/data");
        DataMarker.Leave(marker);
        DataMarker.Leave(marker);

        var refusal = Assert.Throws<BootstrapException>(() => DataMarker.RequireNone(marker, "/data"));
        Assert.Contains("/data", refusal.Message, StringComparison.Ordinal);
        Assert.Contains(marker, refusal.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void Without_a_marker_path_nothing_is_checked_or_written()
    {
        DataMarker.RequireNone(path: null, "/data");
        DataMarker.Leave(path: null);

        Assert.Empty(Directory.EnumerateFileSystemEntries(_folder.Path));
    }

    [Fact]
    public void An_unwritable_marker_throws() =>
        Assert.ThrowsAny<IOException>(() => DataMarker.Leave(_folder["missing/marker"]));

    [Fact]
    public void A_marker_that_cannot_be_looked_up_does_not_count_as_absent()
    {
        File.CreateSymbolicLink(_folder["loop"], _folder["loop"]);

        Assert.Throws<IOException>(() => DataMarker.RequireNone(_folder["loop/marker"], "/data"));
    }

    public void Dispose() => _folder.Dispose();
}
