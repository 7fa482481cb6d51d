using System.Security.Cryptography;
using System.Text;
using Kv.Files;
using Kv.Replication;

namespace Kv.Backup;

/// <summary>Records that a member has formed its cluster without any data. The file has the cluster's ID and a random
/// ID of the founding, because the same flags give the same cluster ID again. A member that has joined has no such
/// file, and neither has one that was restored.</summary>
public static class FoundingRecord
{
    private const int IdLength = 16;

    public static void Save(IDisk disk, MemberFiles files, ulong clusterId)
    {
        string id = RandomNumberGenerator.GetHexString(IdLength, lowercase: true);
        using (IFile file = disk.Open(files.Founding, FileAccessMode.Create))
        {
            file.Write(0, Encoding.ASCII.GetBytes($"{clusterId:x} {id}\n"));
            file.Sync();
        }

        disk.SyncDirectory(files.Member);
    }

    /// <summary>Returns the ID of the founding, or an empty string if the member has not founded this cluster.
    /// </summary>
    public static string Find(IDisk disk, MemberFiles files, ulong clusterId)
    {
        try
        {
            using IFile file = disk.Open(files.Founding, FileAccessMode.Read);
            byte[] text = new byte[4 * IdLength];
            string[] words = Encoding.ASCII.GetString(text, 0, file.Read(0, text)).TrimEnd().Split(' ');
            return words is [var cluster, { Length: IdLength } id] && cluster == $"{clusterId:x}" ? id : "";
        }
        catch (Exception fault) when (fault is IOException or UnauthorizedAccessException)
        {
            return "";
        }
    }
}
