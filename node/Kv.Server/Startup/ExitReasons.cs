using System.Net.Sockets;
using Kv.Files;
using Kv.Primitives;
using Kv.Server.Configuration;

namespace Kv.Server.Startup;

/// <summary>Finds the reason for an exit in the type and error number of a fault, never in its text.</summary>
internal static class ExitReasons
{
    private const int InputOutput = 5; // EIO
    private const int NoMemory = 12; // ENOMEM
    private const int NoAccess = 13; // EACCES
    private const int NoSystemFiles = 23; // ENFILE
    private const int NoFiles = 24; // EMFILE
    private const int NoSpace = 28; // ENOSPC
    private const int NoQuota = 122; // EDQUOT

    public static ExitReason Of(Exception fault) => fault switch
    {
        MemberExitException exit => exit.Reason,
        CorruptDataException { Part: DamagedPart.Database } => ExitReason.DatabaseDamaged,
        CorruptDataException { Part: DamagedPart.Log } => ExitReason.EntriesLost,
        CorruptDataException { Part: DamagedPart.Segment } => ExitReason.LogDamaged,
        DiskFullException or IOException { HResult: NoSpace or NoQuota } => ExitReason.DiskFull,
        IOException { HResult: InputOutput } => ExitReason.DiskError,
        IOException { HResult: NoMemory or NoAccess or NoSystemFiles or NoFiles }
            or SocketException { NativeErrorCode: NoMemory or NoAccess or NoSystemFiles or NoFiles }
            or OutOfMemoryException or UnauthorizedAccessException => ExitReason.Environment,
        { InnerException: { } cause } => Of(cause),
        _ => ExitReason.Other,
    };

    /// <exception cref="MemberExitException">The member has had data.</exception>
    public static void RequireNewMember(StorageSettings storage)
    {
        try
        {
            DataMarker.RequireNone(storage.DataMarker, storage.DataDirectory);
        }
        catch (BootstrapException lost)
        {
            throw new MemberExitException(ExitReason.DataMissing, lost.Message);
        }
    }
}
