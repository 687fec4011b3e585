using Orleans.Raft.KeyValue;

namespace Orleans.Raft.Fuzz;

/// <summary>Generates transactions, and the steps of transactions that span several groups.</summary>
internal static class FuzzSteps
{
    /// <summary>
    /// Generates a random transaction or step. It uses only a few distinct ids and abort counters, so that steps often
    /// refer to the same transaction.
    /// </summary>
    public static byte[] Any(FuzzRandom random)
    {
        var id = new TransactionId(1, (ulong)random.Below(3));
        byte[] key = FuzzBatches.Key(random);
        int kind = random.Below(10);
        TransactionContent content = Content(random, mayEnqueue: kind > 1);
        return kind switch
        {
            0 or 1 => TransactionStep.Prepare(id, key, random.Below(3), random.Below(2000), content),
            2 => TransactionStep.Decide(id, key, random.Below(3), [Content(random, false).FindBounds()], content),
            3 => TransactionStep.Finish(id, content.FindBounds().ToRange(), random.OneIn(2)),
            4 => TransactionStep.Forget(id, key),
            5 => TransactionStep.Resolve(id, key, random.Below(3)),
            6 when random.OneIn(8) => Operation.Yield.ToArray(),
            6 => FuzzMaintenance.Any(random),
            _ => Operation.Transaction(content.Conditions, content.Writes),
        };
    }

    /// <summary>Reads a well-formed batch, transaction or step, and writes it again.</summary>
    public static byte[] Written(byte[] bytes)
    {
        var kind = (OperationKind)bytes[0];
        if (kind >= OperationKind.Note) return FuzzMaintenance.Written(bytes);
        var content = TransactionContent.Of(bytes, FuzzBatches.Limits);
        if (kind == OperationKind.Batch) return Operation.Batch(content.Writes);
        if (kind == OperationKind.Transaction) return Operation.Transaction(content.Conditions, content.Writes);
        var step = TransactionStep.Of(bytes);
        List<KeyBounds> parts = [];
        KeyBounds.TryReadAll(step.Parts, FuzzBatches.Limits, parts);
        return kind switch
        {
            OperationKind.Prepare =>
                TransactionStep.Prepare(step.Id, step.Key, step.AbortCounter, step.PatienceMilliseconds, content),
            OperationKind.Decide => TransactionStep.Decide(step.Id, step.Key, step.AbortCounter, parts, content),
            OperationKind.Finish =>
                TransactionStep.Finish(step.Id, new KeyRange(step.Key.ToArray(), step.End.ToArray()), step.IsCommitted),
            OperationKind.Forget => TransactionStep.Forget(step.Id, step.Key),
            _ => TransactionStep.Resolve(step.Id, step.Key, step.AbortCounter),
        };
    }

    /// <summary>A batch that one node sends another to resolve a transaction.</summary>
    public static byte[] Resolving(FuzzRandom random)
    {
        var batch = new CommandBatchWriter();
        batch.AddUnsessioned(TransactionStep.Resolve(new(1, random.Number()), FuzzBatches.Key(random), random.Below(3)));
        return batch.ToArray();
    }

    private static TransactionContent Content(FuzzRandom random, bool mayEnqueue)
    {
        var content = new TransactionContent();
        for (int left = random.Below(3); left > 0; left--)
        {
            content.Conditions.Add(new TransactionCondition(FuzzBatches.Key(random),
                random.OneIn(3) ? null : random.Below(8), FuzzBatches.Value(random), FuzzBatches.Family(random)));
        }
        if (random.OneIn(4))
        {
            byte[] start = FuzzBatches.Key(random);
            content.Conditions.Add(new(start, 0) { Range = RangeRead.Of(random.OneIn(2) ? default : KeyRange.Prefix(start).End, []) });
        }
        for (int left = 1 + random.Below(3); left > 0; left--)
        {
            byte[]? value = random.OneIn(3) ? null : FuzzBatches.Value(random);
            content.Writes.Add(new WriteOperation(FuzzBatches.Key(random), value, FuzzBatches.Family(random))
            {
                TimeToLive = random.OneIn(2) ? TimeSpan.FromMilliseconds(1 + random.Below(2000)) : null,
            });
            if (value is null || !random.OneIn(3)) continue;
            var derivation = (Derivation)(1 + random.Below(3));
            content.Writes[^1] = content.Writes[^1] with
            {
                Derivation = derivation,
                Amount = (long)random.Number(),
                Bounds = derivation == Derivation.Increment && random.OneIn(2)
                    ? new CounterBounds(-random.Below(100), random.OneIn(2) ? long.MaxValue : random.Below(100))
                    : null,
                TimeToLive = derivation != Derivation.KeepDeadline ? content.Writes[^1].TimeToLive : null,
            };
        }
        if (mayEnqueue && random.OneIn(4))
            content.Writes.Add(new(QueueKeys.Last(FuzzBatches.Key(random)), FuzzBatches.Value(random)) { Enqueues = true });
        return content;
    }
}
