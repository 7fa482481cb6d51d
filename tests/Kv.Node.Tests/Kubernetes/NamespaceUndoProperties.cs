using Kv.Backup;
using Kv.Testing;

namespace Kv.Node.Tests.Kubernetes;

public sealed class NamespaceUndoProperties
{
    private const string Definition = "apiextensions.k8s.io/customresourcedefinitions/widgets.example.com";

    private static readonly string[] Kinds =
        ["secrets", "configmaps", "persistentvolumeclaims", "deployments", "replicasets", "example.com/widgets"];

    [Theory]
    [Seeds(300, Few = 40)]
    public async Task No_object_is_visible_without_its_owner_and_a_second_run_completes_the_work(int seed)
    {
        var random = new Random(seed);
        (ObjectStore old, Dictionary<string, string[]> needs) = Build(random);
        var live = new ObjectStore();
        for (int interruptions = 3; interruptions >= 0; interruptions--)
        {
            int writesLeft = interruptions == 0 ? int.MaxValue : random.Next(1, 80);
            live.OnWritten = () =>
            {
                Assert.Empty(live.Names.SelectMany(name => needs[name]).Where(need => live[need] is null).ToArray());
                if (--writesLeft <= 0)
                    throw new IOException("interrupted");
            };
            IReadOnlyList<LostObject> plan = await old.PlanAsync(live);
            Exception? fault = await Record.ExceptionAsync(() => old.WriteAsync(plan, live));
            Assert.True(fault is null or IOException, $"{fault}");
        }

        Assert.Equal(old.Names, live.Names);
        Assert.All(old.Names, name => Assert.Equal(old[name]!.Value, live[name]!.Value));
    }

    // An object may be owned by any that precedes it in the list, but the objects are created in another order, so that
    // many are adopted by a younger owner. In every second graph, the Secrets are encrypted.
    private static (ObjectStore, Dictionary<string, string[]>) Build(Random random)
    {
        bool encrypts = random.Next(2) == 0;
        ObjectStore old = new ObjectStore().Put("namespaces/shop").Put(Definition);
        Dictionary<string, string[]> needs = new() { ["namespaces/shop"] = [], [Definition] = [] };
        string[] names =
        [
            "example.com/widgets/shop/first",
            .. Enumerable.Range(0, random.Next(300)).Select(at => $"{Pick(Kinds)}/shop/n{at}"),
        ];
        foreach (string name in names.OrderBy(_ => random.Next()))
            Put(name, []);
        foreach ((int index, string name) in names.Index().OrderBy(_ => random.Next()))
        {
            string[] possible = [.. names[..index].Where(each => !IsEncrypted(each))];
            int count = possible.Length == 0 ? 0 : random.Next(3);
            string[] owners = [.. Enumerable.Range(0, count).Select(_ => Pick(possible))];
            needs[name] = [.. owners, "namespaces/shop", name.Contains('.') ? Definition : "namespaces/shop"];
            if (count > 0)
                Put(name, owners);
        }

        return (old, needs);

        string Pick(string[] choices) => choices[random.Next(choices.Length)];
        bool IsEncrypted(string name) => encrypts && name.StartsWith("secrets", StringComparison.Ordinal);
        void Put(string name, string[] owners) =>
            _ = IsEncrypted(name) ? old.PutEncrypted(name) : old.Put(name, "{}", owners);
    }
}
