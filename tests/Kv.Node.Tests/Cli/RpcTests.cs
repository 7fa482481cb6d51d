using System.Reflection;
using Etcdserverpb;
using Google.Protobuf.Reflection;
using Grpc.Health.V1;
using Kv.Ctl.Connections;

namespace Kv.Node.Tests.Cli;

/// <summary>etcdctl names its gRPC methods by hand, so the compiler cannot check them.</summary>
public sealed class RpcTests
{
    [Fact]
    public void Every_method_has_the_name_and_the_messages_of_its_definition()
    {
        ServiceDescriptor[] services = [.. RpcReflection.Descriptor.Services, Health.Descriptor];
        var defined = services.SelectMany(service => service.Methods)
            .Select(each => (each.Service.FullName, each.Name, each.InputType.ClrType, each.OutputType.ClrType))
            .ToList();
        PropertyInfo[] named = typeof(Rpc).GetProperties();

        Assert.NotEmpty(named);
        Assert.All(named, property =>
        {
            Type[] messages = property.PropertyType.GenericTypeArguments;
            Assert.Contains((TextOf(property, "Service"), TextOf(property, "Name"), messages[0], messages[1]), defined);
        });
    }

    private static string TextOf(PropertyInfo rpc, string name) =>
        (string)rpc.PropertyType.GetProperty(name)!.GetValue(rpc.GetValue(null))!;
}
