using Kv.Files;
using Kv.Server.Logging;
using Microsoft.Win32.SafeHandles;

namespace Kv.Server.Audit;

/// <summary>Writes to a descriptor that it does not own, and reports every failure.</summary>
internal sealed class DescriptorOutput(nint descriptor, string name) : ILogOutput
{
    private readonly SafeFileHandle _file = new(descriptor, ownsHandle: false);

    public void Write(LogLine line) => Descriptors.Write(_file, name, line.Bytes);

    public void Dispose() => _file.Dispose();
}
