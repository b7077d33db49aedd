using System.Runtime.CompilerServices;
using HaAgent.Core.Node;
using HaAgent.Model.Values;

namespace HaAgent.Core.Tests.Node;

public class NodeEventTests
{
    public static TheoryData<Type> All =>
        [.. typeof(NodeState).Assembly.GetTypes().Where(type => type.IsSubclassOf(typeof(NodeEvent)))];

    /// <summary>An unhandled event type would crash the agent of a primary.</summary>
    [Theory]
    [MemberData(nameof(All))]
    public void HandlesEveryEventType(Type type)
    {
        var nodeEvent = (NodeEvent)RuntimeHelpers.GetUninitializedObject(type); // the content does not matter
        Assert.IsNotType<ArgumentException>(Record.Exception(() => new NodeState().Apply(nodeEvent)));
    }
}
