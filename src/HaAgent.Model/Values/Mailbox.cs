using System.Diagnostics.CodeAnalysis;

namespace HaAgent.Model.Values;

/// <summary>A bounded queue through which any thread passes work to one dedicated thread.</summary>
/// <remarks><c>BlockingCollection</c> spins before it blocks, which costs CPU time at rest.</remarks>
public sealed class Mailbox<T>(int capacity)
{
    private readonly Queue<T> _items = new();
    private volatile bool _isClosed;

    public bool IsClosed => _isClosed;

    /// <summary>Adds an item without waiting. Returns false if the mailbox is full or closed.</summary>
    public bool TryAdd(T item)
    {
        lock (_items)
        {
            if (_isClosed || _items.Count >= capacity)
            {
                return false;
            }

            _items.Enqueue(item);
            Monitor.Pulse(_items);
            return true;
        }
    }

    /// <summary>Waits for the next item. Returns false once the mailbox is closed and empty.</summary>
    public bool TryTake([MaybeNullWhen(false)] out T item)
    {
        lock (_items)
        {
            while (_items.Count == 0 && !_isClosed)
            {
                Monitor.Wait(_items);
            }

            return _items.TryDequeue(out item);
        }
    }

    public void Close()
    {
        lock (_items)
        {
            _isClosed = true;
            Monitor.Pulse(_items);
        }
    }
}
