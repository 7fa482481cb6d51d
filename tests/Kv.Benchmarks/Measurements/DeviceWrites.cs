using System.Globalization;

namespace Kv.Benchmarks.Measurements;

/// <summary>One member's share of what a block device has written, including the file system's journal.</summary>
public sealed record DeviceWrites(double Requests, double Bytes)
{
    private const int RequestsField = 4;
    private const int SectorsField = 6;
    private const int SectorBytes = 512;

    /// <param name="file">The device's <c>stat</c> file.</param>
    public static DeviceWrites Read(string file, int members)
    {
        string[] fields = File.ReadAllText(file).Split(' ', StringSplitOptions.RemoveEmptyEntries);
        double Share(int field) => double.Parse(fields[field], CultureInfo.InvariantCulture) / Math.Max(1, members);
        return new DeviceWrites(Share(RequestsField), Share(SectorsField) * SectorBytes);
    }
}
