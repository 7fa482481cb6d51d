using Kv.Ctl.Formats;
using Kv.Files;
using Kv.Files.Pages;
using Kv.Primitives;
using Kv.Replication;

namespace Kv.Tools.DataFiles;

/// <summary>Defragments the page file of a stopped node.</summary>
internal static class Defragmentation
{
    private const int PagesPerStep = 16_384;

    public static ResultTable Run(IDisk disk, string dataDirectory)
    {
        string path = new MemberFiles(dataDirectory).PageFile;
        UserFile.RequireDatabase(disk, "stat", path);

        using var file = PageFile.Open(disk, path, new PageFileOptions());
        long before = file.FileBytes;
        while (file.DefragmentSome(PagesPerStep).Progress == DefragmentationProgress.Going)
        {
        }

        return new ResultTable(
            [
                new("path", "Path", "path"), new("size before", "Size before", "sizeBefore"),
                new("size after", "Size after", "sizeAfter"),
            ],
            [[
                new(path), new(before, HumanBytes.Format(before)),
                new(file.FileBytes, HumanBytes.Format(file.FileBytes)),
            ]]);
    }
}
