namespace Kv.Wire;

/// <summary>An exception that takes this member out of service. A client whose call fails with it should try another
/// member.</summary>
public interface IUnavailableFault
{
    /// <summary>The text that the client gets. It has no paths or data.</summary>
    string ClientText { get; }
}
