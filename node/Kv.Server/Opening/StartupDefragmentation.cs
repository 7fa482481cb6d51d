using System.Diagnostics;
using Kv.Files;
using Kv.Files.Pages;
using Kv.Primitives;
using Kv.Server.Logging;
using Kv.Server.Observers;
using Kv.Store;

namespace Kv.Server.Opening;

/// <summary>Opens the database, and first defragments it if that frees at least <paramref name="thresholdBytes"/>. It
/// moves pages within the file in ordinary transactions, so it needs no room for a copy. After a failure the file is
/// opened again, which recovers it as a restart would.</summary>
/// <param name="thresholdBytes">0 disables defragmentation.</param>
internal sealed class StartupDefragmentation(IDisk disk, long thresholdBytes, NodeDiagnostics diagnostics)
{
    private const int PagesPerStep = 2048;

    /// <exception cref="CorruptDataException">The file is damaged.</exception>
    public Backend Open(string path, BackendOptions options)
    {
        var backend = Backend.Open(disk, path, options);
        (long size, long inUse) = (backend.FileBytes, backend.InUseBytes);
        if (thresholdBytes == 0)
            return backend;
        if (size - inUse < thresholdBytes)
        {
            Log.SkippingDefragment(
                diagnostics.Log, size, HumanBytes.Format(size), inUse, HumanBytes.Format(inUse), thresholdBytes,
                HumanBytes.Format(thresholdBytes));
            return backend;
        }

        backend.Dispose();
        try
        {
            Defragment(path, options.Pages);
        }
        catch (IOException fault)
        {
            Log.FailedToDefragment(diagnostics.Log, path, fault.Message);
        }

        return Backend.Open(disk, path, options);
    }

    private void Defragment(string path, PageFileOptions options)
    {
        long start = Stopwatch.GetTimestamp();
        Log.StartingDefragment(diagnostics.Log);
        using var file = PageFile.Open(disk, path, options);
        long before = file.FileBytes;
        while (file.DefragmentSome(PagesPerStep).Progress == DefragmentationProgress.Going)
        {
        }

        diagnostics.Metrics.Disk.Defragment.ObserveSince(start);
        Log.FinishedDefragment(
            diagnostics.Log, file.FileBytes, file.FileBytes - before, file.InUseBytes, Stopwatch.GetElapsedTime(start));
    }
}
