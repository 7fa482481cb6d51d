using Etcdserverpb;
using Google.Protobuf.Reflection;
using Kv.Server;

namespace Kv.Node.Tests.Metrics;

public sealed class RequestNamesTests
{
    [Fact]
    public void Every_request_has_the_names_of_its_field()
    {
        IEnumerable<FieldDescriptor> requests = InternalRaftRequest.Descriptor.Fields.InFieldNumberOrder()
            .Where(field => field.FieldType == FieldType.Message);

        Assert.All(requests, field => Assert.Equal(
            (field.Name, field.PropertyName),
            (RequestNames.FieldOf(field.FieldNumber), RequestNames.Of(field.FieldNumber))));
        Assert.Equal("Unknown", RequestNames.Of(InternalRaftRequest.IDFieldNumber));
    }
}
