using Kv.Interop.Tests.Processes;

namespace Kv.Interop.Tests.Differential;

/// <summary>Chooses the program of each member at each of its starts. If the run has other programs besides this
/// build's kv-node, the cluster always keeps a member of each kind, so that there is something to disagree with.
/// </summary>
internal sealed class ProgramMix(NodeProgram[] others, Random random)
{
    public NodeProgram[] ChooseForNewCluster()
    {
        List<NodeProgram> programs = [];
        while (programs.Count < 3)
            programs.Add(ChooseBeside(programs));
        NodeProgram[] shuffled = [.. programs];
        random.Shuffle(shuffled);
        return shuffled;
    }

    public NodeProgram ChooseBeside(IEnumerable<Server> members) =>
        ChooseBeside([.. members.Select(member => member.Program)]);

    private NodeProgram ChooseBeside(List<NodeProgram> present)
    {
        if (others.Length == 0 || !present.Contains(NodeProgram.Ours))
            return NodeProgram.Ours;
        return present.All(program => program.IsOurs) || random.OneIn(2) ? random.Pick(others) : NodeProgram.Ours;
    }
}
