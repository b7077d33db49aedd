using HaAgent.Core.Model;

namespace HaAgent.Core.Node;

/// <summary>Work of several steps that this node is at. There is never a second one beside it.</summary>
/// <remarks>What is here is all that the rest of a node asks of any of them. Each one is a file of the room <c>Operations</c>.</remarks>
public abstract record Operation
{
    /// <summary>As tools know it: part of the answer to a request that it is in the way of.</summary>
    public abstract string Label { get; }

    /// <summary>It has ended. The state keeps it as the last one that did.</summary>
    public virtual bool IsOver => false;

    /// <summary>An operator has this very server worked on: what failed here before does not hold it up.</summary>
    public virtual bool IsAskedFor => false;

    /// <summary>It will stop the server that runs here, as soon as nothing speaks against it.</summary>
    public virtual bool IsAboutToStop => false;

    /// <summary>It will replace the data directory.</summary>
    public virtual bool ReplacesData => false;

    /// <summary>No cluster exists yet but the one that is being made here.</summary>
    public virtual bool CreatesCluster => false;

    /// <summary>Since when the server here is shut down in order, and can write no more; null: it is not, as far as this operation knows.</summary>
    public virtual Instant? DownSince => null;

    /// <summary>What it has the others see of the server here; null: what is seen of it.</summary>
    public virtual PostgresState? StateToShow(NodeView v) => null;

    /// <summary>The same for its role.</summary>
    public virtual PostgresRole? RoleToShow(NodeView v) => null;

    /// <summary>What has become of it after something happened; null: nothing is left of it.</summary>
    /// <param name="state">What the node knows after that, but for this operation.</param>
    internal abstract Operation? After(NodeEvent happened, NodeState state);
}
